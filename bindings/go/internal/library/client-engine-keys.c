#include "../../../../client/engine/keys.c"
