#include "../../../../client/engine/transfers/task.c"
