#include "../../../../client/library/txn.c"
