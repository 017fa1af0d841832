#include "../../../../client/engine/common/timers.c"
