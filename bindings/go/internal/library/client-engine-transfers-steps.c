#include "../../../../client/engine/transfers/steps.c"
