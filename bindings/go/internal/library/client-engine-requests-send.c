#include "../../../../client/engine/requests/send.c"
