#include "../../../../client/compat/keys.c"
