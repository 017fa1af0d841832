#include "../../../../client/engine/requests/receive.c"
