#include "../../../../protocol/names/names.c"
