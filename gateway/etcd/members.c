// The service Cluster. Its members are gateways, because clients connect to the addresses in this list.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "service.h"

static uint64_t id_of(const char *name) {
    return XXH3_64bits(name, strlen(name)) | 1;
}

// Other gateways know only its URL, so with a list, the id comes from that.
uint64_t members_own_id(const struct etcd_options *options) {
    g_auto(GStrv) urls = g_strsplit(options->advertise != NULL ? options->advertise : "", ",", 2);
    return id_of(urls[0] != NULL ? g_strstrip(urls[0]) : options->name);
}

static void reply_with_members(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const char *advertise = etcd->options->advertise;
    g_auto(GStrv) urls = g_strsplit(advertise != NULL ? advertise : rpc_own_url(call), ",", -1);
    g_autofree char *own_name = g_strdup(etcd->options->name);
    guint count = g_strv_length(urls);
    g_autofree Etcd__Member *members = g_new(Etcd__Member, count);
    g_autofree Etcd__Member **list = g_new(Etcd__Member *, count);
    for (guint i = 0; i < count; i++) {
        etcd__member__init(list[i] = &members[i]);
        members[i].name = g_strstrip(urls[i]);
        members[i].id = id_of(urls[i]);
        members[i].n_clienturls = members[i].n_peerurls = 1;
        members[i].clienturls = members[i].peerurls = &urls[i];
    }
    if (count > 0) { // the first one is this gateway
        members[0].id = etcd->member_id;
        members[0].name = own_name;
    }
    Etcd__ResponseHeader header = etcd_header(etcd, 0);
    Etcd__MemberListResponse response = ETCD__MEMBER_LIST_RESPONSE__INIT;
    response.header = &header;
    response.n_members = count;
    response.members = list;
    rpc_reply(call, &response.base);
}

void members_list(struct rpc_call *call, const ProtobufCMessage *request) {
    if (((const Etcd__MemberListRequest *)request)->linearizable)
        etcd_sync(call, request, reply_with_members);
    else
        reply_with_members(call, request);
}

void members_refuse(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_finish(call, ETCD_MEMBERS_REFUSED);
}
