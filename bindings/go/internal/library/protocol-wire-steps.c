#include "../../../../protocol/wire/steps.c"
