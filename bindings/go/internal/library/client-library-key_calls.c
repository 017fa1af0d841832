#include "../../../../client/library/key_calls.c"
