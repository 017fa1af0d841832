#include "../../../../client/engine/requests/revoked.c"
