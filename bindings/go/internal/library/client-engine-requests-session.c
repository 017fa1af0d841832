#include "../../../../client/engine/requests/session.c"
