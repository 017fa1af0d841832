#include "../../../../client/engine/requests/request.c"
