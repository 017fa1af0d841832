#include "../../../../client/engine/requests/seek.c"
