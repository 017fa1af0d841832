#include "../../../../client/recipes/group.c"
