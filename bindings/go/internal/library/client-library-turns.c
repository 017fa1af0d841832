#include "../../../../client/library/turns.c"
