#include "../../../../client/library/proof.c"
