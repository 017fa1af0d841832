#include "../../../../client/engine/requests/members.c"
