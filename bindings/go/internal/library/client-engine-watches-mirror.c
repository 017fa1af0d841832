#include "../../../../client/engine/watches/mirror.c"
