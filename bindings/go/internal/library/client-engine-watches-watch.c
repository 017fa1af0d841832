#include "../../../../client/engine/watches/watch.c"
