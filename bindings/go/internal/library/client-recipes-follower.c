#include "../../../../client/recipes/follower.c"
