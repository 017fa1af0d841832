#include "../../../../client/library/grants.c"
