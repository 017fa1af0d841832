#include "../../../../client/engine/locks/convert.c"
