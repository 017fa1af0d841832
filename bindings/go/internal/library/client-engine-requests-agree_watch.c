#include "../../../../client/engine/requests/agree_watch.c"
