#include "../../../../security/handshake_client.c"
