#include "../../../../client/recipes/count.c"
