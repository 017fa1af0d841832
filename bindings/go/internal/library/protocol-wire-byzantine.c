#include "../../../../protocol/wire/byzantine.c"
