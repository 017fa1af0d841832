#include "../../../../client/agent/running.c"
