#include "../../../../client/compat/txn.c"
