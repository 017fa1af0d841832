#include "../../../../client/agent/sending.c"
