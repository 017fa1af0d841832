#include "../../../../client/library/blocking.c"
