// The errors of errors.def, and which one stands for a status of the cluster.
#include "service.h"

static const struct {
    enum rpc_code code;
    const char *text;
} errors[] = {
#define ERROR(symbol, code, text) [ETCD_##symbol] = {RPC_##code, text},
#include "errors.def"
};

enum etcd_error etcd_error_of(enum wire_status_code status) {
    switch (status) {
    case WIRE_OK:
        return ETCD_OK;
    case WIRE_NO_LEASE:
    case WIRE_LEASE_EXPIRED:
        return ETCD_LEASE_NOT_FOUND;
    case WIRE_FULL:
        return ETCD_NO_SPACE;
    case WIRE_TOO_LARGE:
        return ETCD_TOO_MANY_KEYS;
    case WIRE_DENIED:
        return ETCD_PERMISSION_DENIED;
    case WIRE_UNAUTHENTICATED:
        return ETCD_INVALID_TOKEN;
    case WIRE_COMPACTED:
        return ETCD_LOADING;
    case ENGINE_LIMIT:
        return ETCD_TOO_MANY_REQUESTS;
    case ENGINE_CLOSED:
        return ETCD_STOPPED;
    case WIRE_BAD_REQUEST:
    case WIRE_OTHER_GROUP:
        return ETCD_UNEXPECTED;
    default: // clients know that a change may have happened after this error
        return ETCD_TIMEOUT;
    }
}

const char *etcd_error_text(enum etcd_error error) {
    return errors[error].text;
}

enum rpc_code etcd_error_code(enum etcd_error error) {
    return errors[error].code;
}
