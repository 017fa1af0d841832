// The service Cluster. Its members are gateways, because clients connect to the addresses in this list.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "service.h"

uint64_t members_id_of(const char *name) {
    return XXH3_64bits(name, strlen(name)) | 1;
}

static void reply_with_members(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const char *own_url = rpc_own_url(call), *advertise = etcd->options->advertise;
    g_auto(GStrv) urls = g_strsplit(advertise != NULL ? advertise : own_url, ",", -1);
    g_autofree char *own_name = g_strdup(etcd->options->name);
    guint count = g_strv_length(urls), own = 0;
    g_autofree Etcd__Member *members = g_new(Etcd__Member, count);
    g_autofree Etcd__Member **list = g_new(Etcd__Member *, count);
    for (guint i = 0; i < count; i++) {
        etcd__member__init(list[i] = &members[i]);
        members[i].name = g_strstrip(urls[i]);
        members[i].id = members_id_of(urls[i]);
        members[i].n_clienturls = members[i].n_peerurls = 1;
        members[i].clienturls = members[i].peerurls = &urls[i];
        if (strcmp(urls[i], own_url) == 0) own = i;
    }
    if (count > 0) { // clients expect to find the member that has answered
        members[own].id = etcd->member_id;
        members[own].name = own_name;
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
