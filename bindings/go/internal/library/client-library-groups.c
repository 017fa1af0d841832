#include "../../../../client/library/groups.c"
