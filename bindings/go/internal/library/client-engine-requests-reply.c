#include "../../../../client/engine/requests/reply.c"
