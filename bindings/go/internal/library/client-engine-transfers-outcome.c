#include "../../../../client/engine/transfers/outcome.c"
