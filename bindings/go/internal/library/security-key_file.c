#include "../../../../security/key_file.c"
