#include "../../../../client/library/call.c"
