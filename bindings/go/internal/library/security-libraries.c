#include "../../../../security/libraries.c"
