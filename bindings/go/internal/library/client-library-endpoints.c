#include "../../../../client/library/endpoints.c"
