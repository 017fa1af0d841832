#include "../../../../client/engine/requests/abandoned.c"
