#include "../../../../client/compat/unsized.c"
