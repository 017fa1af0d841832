#include "../../../../client/library/credentials.c"
