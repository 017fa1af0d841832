// How a client has reached the gateway. This decides which other gateways' addresses it can use.
#ifndef CONCLAVE_GATEWAY_ARRIVAL_H
#define CONCLAVE_GATEWAY_ARRIVAL_H

struct arrival {
    bool with_tls;
    bool is_loopback, is_ipv6; // the gateway's end of the connection
};

#endif
