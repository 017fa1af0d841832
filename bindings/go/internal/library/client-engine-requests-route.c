#include "../../../../client/engine/requests/route.c"
