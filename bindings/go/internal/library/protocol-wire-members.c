#include "../../../../protocol/wire/members.c"
