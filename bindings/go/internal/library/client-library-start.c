#include "../../../../client/library/start.c"
