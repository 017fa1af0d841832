#include "../../../../client/engine/operations.c"
