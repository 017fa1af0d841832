#include "../../../../client/engine/writes.c"
