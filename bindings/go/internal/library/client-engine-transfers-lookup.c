#include "../../../../client/engine/transfers/lookup.c"
