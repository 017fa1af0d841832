#include "../../../../client/library/nodes.c"
