#include "../../../../client/library/sealing_tickets.c"
