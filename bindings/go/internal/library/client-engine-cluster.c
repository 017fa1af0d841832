#include "../../../../client/engine/cluster.c"
