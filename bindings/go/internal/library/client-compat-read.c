#include "../../../../client/compat/read.c"
