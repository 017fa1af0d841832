#include "../../../../client/library/kept.c"
