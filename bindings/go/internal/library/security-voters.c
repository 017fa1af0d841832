#include "../../../../security/voters.c"
