#include "../../../../client/engine/locks/claim.c"
