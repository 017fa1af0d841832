#include "../../../../protocol/wire/path.c"
