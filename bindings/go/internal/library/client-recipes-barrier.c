#include "../../../../client/recipes/barrier.c"
