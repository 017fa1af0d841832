#include "../../../../client/library/watch.c"
