#include "../../../../security/ticket.c"
