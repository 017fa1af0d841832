#include "../../../../client/engine/locks/grant.c"
