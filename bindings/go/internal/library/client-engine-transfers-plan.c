#include "../../../../client/engine/transfers/plan.c"
