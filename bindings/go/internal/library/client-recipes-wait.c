#include "../../../../client/recipes/wait.c"
