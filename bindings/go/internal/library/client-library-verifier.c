#include "../../../../client/library/verifier.c"
