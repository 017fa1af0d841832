#include "../../../../client/agent/pool.c"
