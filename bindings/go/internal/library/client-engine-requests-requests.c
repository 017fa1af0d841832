#include "../../../../client/engine/requests/requests.c"
