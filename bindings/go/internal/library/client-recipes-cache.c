#include "../../../../client/recipes/cache.c"
