#include "../../../../protocol/wire/crc_plain.c"
