#include "../../../../client/library/keys.c"
