#include "../../../../client/engine/common/counters.c"
