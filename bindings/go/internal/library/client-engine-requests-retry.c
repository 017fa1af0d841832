#include "../../../../client/engine/requests/retry.c"
