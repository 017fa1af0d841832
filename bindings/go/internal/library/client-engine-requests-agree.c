#include "../../../../client/engine/requests/agree.c"
