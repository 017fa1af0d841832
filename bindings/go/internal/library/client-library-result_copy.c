#include "../../../../client/library/result_copy.c"
