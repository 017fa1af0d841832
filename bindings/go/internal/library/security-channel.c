#include "../../../../security/channel.c"
