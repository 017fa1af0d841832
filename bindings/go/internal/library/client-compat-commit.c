#include "../../../../client/compat/commit.c"
