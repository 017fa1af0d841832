#include "../../../../client/agent/failures.c"
