#include "../../../../protocol/wire/operations.c"
