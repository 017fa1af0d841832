#include "../../../../client/library/leases.c"
