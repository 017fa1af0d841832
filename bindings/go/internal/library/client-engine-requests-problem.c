#include "../../../../client/engine/requests/problem.c"
