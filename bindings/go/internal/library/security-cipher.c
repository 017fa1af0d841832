#include "../../../../security/cipher.c"
