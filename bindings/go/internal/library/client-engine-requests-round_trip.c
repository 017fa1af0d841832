#include "../../../../client/engine/requests/round_trip.c"
