#include "../../../../client/engine/transfers/single.c"
