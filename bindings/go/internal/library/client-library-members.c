#include "../../../../client/library/members.c"
