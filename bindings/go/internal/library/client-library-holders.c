#include "../../../../client/library/holders.c"
