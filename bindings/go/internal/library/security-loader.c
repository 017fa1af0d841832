#include "../../../../security/loader.c"
