#include "../../../../client/recipes/rate.c"
