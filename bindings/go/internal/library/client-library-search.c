#include "../../../../client/library/search.c"
