#include "../../../../client/agent/waiting.c"
