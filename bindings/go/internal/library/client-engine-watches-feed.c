#include "../../../../client/engine/watches/feed.c"
