#include "../../../../client/library/sealing_passes.c"
