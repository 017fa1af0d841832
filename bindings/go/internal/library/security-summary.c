#include "../../../../security/summary.c"
