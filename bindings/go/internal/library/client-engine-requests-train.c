#include "../../../../client/engine/requests/train.c"
