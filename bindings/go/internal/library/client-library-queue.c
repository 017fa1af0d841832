#include "../../../../client/library/queue.c"
