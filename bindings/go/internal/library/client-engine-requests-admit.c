#include "../../../../client/engine/requests/admit.c"
