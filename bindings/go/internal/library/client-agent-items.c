#include "../../../../client/agent/items.c"
