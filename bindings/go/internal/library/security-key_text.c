#include "../../../../security/key_text.c"
