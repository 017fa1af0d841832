#include "../../../../client/library/sealing.c"
