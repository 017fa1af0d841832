#include "../../../../client/library/upgrade.c"
