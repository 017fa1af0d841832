#include "../../../../client/engine/requests/invariants.c"
