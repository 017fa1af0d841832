#include "../../../../client/recipes/observer.c"
