#include "../../../../client/agent/agent.c"
