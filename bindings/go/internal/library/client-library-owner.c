#include "../../../../client/library/owner.c"
