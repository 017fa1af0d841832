#include "../../../../client/engine/transfers/transfer.c"
