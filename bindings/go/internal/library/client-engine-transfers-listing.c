#include "../../../../client/engine/transfers/listing.c"
