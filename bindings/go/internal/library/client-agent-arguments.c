#include "../../../../client/agent/arguments.c"
