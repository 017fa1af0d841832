#include "../../../../client/engine/transfers/commit.c"
