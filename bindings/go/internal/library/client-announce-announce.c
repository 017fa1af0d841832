#include "../../../../client/announce/announce.c"
