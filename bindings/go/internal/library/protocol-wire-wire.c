#include "../../../../protocol/wire/wire.c"
