#include "../../../../client/library/status.c"
