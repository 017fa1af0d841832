#include "../../../../client/recipes/guard.c"
