#include "../../../../client/engine/transfers/fetch.c"
