#include "../../../../client/library/key_watch.c"
