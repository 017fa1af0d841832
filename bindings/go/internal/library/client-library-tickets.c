#include "../../../../client/library/tickets.c"
