#include "../../../../client/library/blocking_keys.c"
