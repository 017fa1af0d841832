#include "../../../../client/engine/requests/retired.c"
