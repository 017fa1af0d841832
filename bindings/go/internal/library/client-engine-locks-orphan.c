#include "../../../../client/engine/locks/orphan.c"
