#include "../../../../client/library/handle.c"
