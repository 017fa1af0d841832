#include "../../../../protocol/wire/command_pack.c"
