#include "../../../../client/library/passes.c"
