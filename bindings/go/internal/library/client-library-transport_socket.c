#include "../../../../client/library/transport_socket.c"
