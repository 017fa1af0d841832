#include "../../../../client/engine/transfers/emulate.c"
