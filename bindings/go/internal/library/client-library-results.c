#include "../../../../client/library/results.c"
