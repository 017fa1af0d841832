#include "../../../../security/tls.c"
