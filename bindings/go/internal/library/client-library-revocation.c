#include "../../../../client/library/revocation.c"
