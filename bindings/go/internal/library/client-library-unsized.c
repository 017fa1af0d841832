#include "../../../../client/library/unsized.c"
