#include "../../../../client/engine/locks/invariants.c"
