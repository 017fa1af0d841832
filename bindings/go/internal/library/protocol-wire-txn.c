#include "../../../../protocol/wire/txn.c"
