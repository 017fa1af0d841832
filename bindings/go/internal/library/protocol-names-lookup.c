#include "../../../../protocol/names/lookup.c"
