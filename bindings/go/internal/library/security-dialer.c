#include "../../../../security/dialer.c"
