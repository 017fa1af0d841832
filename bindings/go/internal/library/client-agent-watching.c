#include "../../../../client/agent/watching.c"
