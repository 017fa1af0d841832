#include "../../../../client/library/access.c"
