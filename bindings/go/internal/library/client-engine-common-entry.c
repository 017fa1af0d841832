#include "../../../../client/engine/common/entry.c"
