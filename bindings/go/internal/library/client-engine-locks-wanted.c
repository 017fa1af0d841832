#include "../../../../client/engine/locks/wanted.c"
