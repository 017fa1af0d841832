#include "../../../../security/openssl_load.c"
