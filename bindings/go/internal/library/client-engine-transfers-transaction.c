#include "../../../../client/engine/transfers/transaction.c"
