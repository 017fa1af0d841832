#include "../../../../client/engine/requests/paths.c"
