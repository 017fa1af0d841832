#include "../../../../client/engine/locks/use.c"
