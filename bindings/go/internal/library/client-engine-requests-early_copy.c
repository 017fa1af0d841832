#include "../../../../client/engine/requests/early_copy.c"
