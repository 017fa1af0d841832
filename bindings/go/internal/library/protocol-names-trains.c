#include "../../../../protocol/names/trains.c"
