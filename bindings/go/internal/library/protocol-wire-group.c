#include "../../../../protocol/wire/group.c"
