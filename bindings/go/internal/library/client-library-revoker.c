#include "../../../../client/library/revoker.c"
