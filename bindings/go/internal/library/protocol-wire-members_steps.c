#include "../../../../protocol/wire/members_steps.c"
