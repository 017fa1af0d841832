#include "../../../../client/library/read.c"
