// What ZooKeeper sends to conclave import. The first byte chooses the question. All that an
// accepted response points to must be well-formed, because the import reads it without checks.
#include "fuzz.h"
#include "zookeeper/questions.h"

static void check_list(enum zk_type type, struct bytes list) {
    struct jute_reader reader = {list};
    for (uint32_t left = jute_read_count(&reader); left > 0; left--) {
        if (type == ZK_GET_ACL) {
            (void)zk_read_acl_entry(&reader);
            continue;
        }
        struct bytes label = jute_read_bytes(&reader);
        MUST(label.length > 0 && memchr(label.data, '/', label.length) == NULL);
    }
    MUST(!reader.has_failed && reader.rest.length == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const enum zk_type types[] = {ZK_EXISTS,       ZK_GET_DATA, ZK_GET_ACL,
                                         ZK_GET_CHILDREN, ZK_SYNC,     ZK_AUTH};
    if (size == 0) return 0;
    const struct zk_question question = {types[data[0] % G_N_ELEMENTS(types)]};
    const struct bytes packet = {data + 1, size - 1};
    struct zk_response response;
    (void)question_read_welcome(packet, &(int64_t){0});
    if (!question_read_response(packet, &question, 1, &response)) return 0;
    MUST(response.data.length == 0 || response.data.data + response.data.length <= data + size);
    if (response.error == ZK_OK &&
        (question.type == ZK_GET_ACL || question.type == ZK_GET_CHILDREN))
        check_list(question.type, response.list);
    return 0;
}
