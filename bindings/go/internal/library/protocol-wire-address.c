#include "../../../../protocol/wire/address.c"
