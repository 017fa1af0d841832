#include "../../../../client/engine/engine.c"
