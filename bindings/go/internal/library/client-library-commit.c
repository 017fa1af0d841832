#include "../../../../client/library/commit.c"
