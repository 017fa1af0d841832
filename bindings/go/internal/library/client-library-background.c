#include "../../../../client/library/background.c"
