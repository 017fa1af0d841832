#include "../../../../client/engine/requests/call.c"
