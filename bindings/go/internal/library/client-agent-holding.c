#include "../../../../client/agent/holding.c"
