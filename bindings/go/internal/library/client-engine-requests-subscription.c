#include "../../../../client/engine/requests/subscription.c"
