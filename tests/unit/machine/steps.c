// See steps.h.
#include "steps.h"

static uint32_t length_of(const void *text, uint32_t length) {
    return text != NULL && length == 0 ? (uint32_t)strlen(text) : length;
}

uint32_t step_append(uint8_t list[WIRE_VALUE_MAX], uint32_t length, struct step step) {
    bool large = step.large.upload != 0;
    const struct wire_step head = {
        .kind = step.kind,
        .flags = step.flags,
        .name_length = (uint8_t)length_of(step.name, step.name_length),
        .form = step.form | (large ? WIRE_FORM_LARGE : 0),
        .value_length =
            (uint16_t)(large ? sizeof step.large : length_of(step.value, step.value_length)),
        .relation = step.relation,
        .mode = step.mode,
        .number = step.number,
        .amount = step.amount};
    if (length + wire_step_length(&head) > WIRE_VALUE_MAX) return length;
    uint8_t *at = memcpy(memset(list + length, 0, wire_step_length(&head)), &head, sizeof head);
    if (head.name_length > 0) memcpy(at + sizeof head, step.name, head.name_length);
    if (head.value_length > 0)
        memcpy(at + sizeof head + head.name_length, large ? &step.large : step.value,
               head.value_length);
    return length + wire_step_length(&head);
}

struct machine_reply commit_in_mode(struct lab *lab, struct client *client, enum wire_commit mode,
                                    const struct step *steps, uint32_t count) {
    static uint8_t lists[WIRE_LONG_STEPS_MAX + 1][WIRE_VALUE_MAX];
    uint32_t lengths[WIRE_LONG_STEPS_MAX + 1] = {0}, last = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t longer = step_append(lists[last], lengths[last], steps[i]);
        if (longer == lengths[last]) longer = step_append(lists[++last], 0, steps[i]);
        lengths[last] = longer;
    }
    uint64_t id = last > 0 ? lab->index + 1 : 0;
    for (uint32_t part = 0; part < last; part++) {
        uint32_t upload = part / WIRE_STEPS_MAX;
        struct machine_reply reply = client_do(
            lab, client,
            (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, part % WIRE_STEPS_MAX,
                         .token = id + upload,
                         .amount = min_u32(last - upload * WIRE_STEPS_MAX, WIRE_STEPS_MAX),
                         .value = lists[part], .value_length = lengths[part]});
        if (reply.status != WIRE_OK) return reply;
    }
    bool is_long = count > WIRE_STEPS_MAX && machine_has(lab->machine, FEATURE_LONG_COMMITS);
    uint16_t uploads = is_long ? (uint16_t)((last + WIRE_STEPS_MAX - 1) / WIRE_STEPS_MAX) : 0;
    return client_do(lab, client,
                     (struct ask){WIRE_OP_COMMIT, mode, uploads, .token = id, .value = lists[last],
                                  .value_length = lengths[last]});
}

struct ask part_of(const char *name, struct wire_large large, uint32_t part,
                   uint8_t bytes[WIRE_VALUE_MAX]) {
    memset(bytes, 'a' + (int)((large.upload + part) % 3), WIRE_VALUE_MAX);
    memcpy(bytes + 100, &part, sizeof part);
    return (struct ask){WIRE_OP_UPLOAD,
                        WIRE_UPLOAD_VALUE,
                        (uint16_t)part,
                        .token = large.upload,
                        .amount = large.length,
                        .name = name,
                        .value = bytes,
                        .value_length =
                            min_u32(large.length - part * WIRE_VALUE_MAX, WIRE_VALUE_MAX)};
}

struct machine_reply send_part(struct lab *lab, struct client *client, const char *name,
                               struct wire_large large, uint32_t part) {
    uint8_t bytes[WIRE_VALUE_MAX];
    return client_do(lab, client, part_of(name, large, part, bytes));
}

struct wire_large upload_value(struct lab *lab, struct client *client, const char *name,
                               uint32_t length) {
    const struct wire_large large = {lab->index + 1, length};
    for (uint32_t part = wire_large_parts(length); part-- > 0;)
        assert_int_equal(send_part(lab, client, name, large, part).status, WIRE_OK);
    return large;
}

struct wire_large upload_operand(struct lab *lab, struct client *client, const char *name,
                                 struct wire_large like, uint32_t length) {
    const struct wire_large operand = {lab->index + 1, length};
    for (uint32_t part = 0; part < wire_large_parts(length); part++) {
        uint8_t bytes[WIRE_VALUE_MAX];
        struct ask ask = part_of(name, (struct wire_large){like.upload, length}, part, bytes);
        ask.mode = WIRE_UPLOAD_OPERAND;
        ask.token = operand.upload;
        assert_int_equal(client_do(lab, client, ask).status, WIRE_OK);
    }
    return operand;
}

struct wire_large put_large(struct lab *lab, struct client *client, const char *name,
                            uint32_t length) {
    struct wire_large large = upload_value(lab, client, name, length);
    assert_int_equal(COMMIT(lab, client, {WIRE_ACTION_PUT, name, .large = large}).status, WIRE_OK);
    return large;
}

bool has_large(struct lab *lab, const char *name, struct wire_large large) {
    for (uint32_t part = 0; part < wire_large_parts(large.length); part++) {
        uint8_t wanted[WIRE_VALUE_MAX], told[WIRE_ANSWER_MAX];
        uint32_t bytes;
        const struct ask ask = {WIRE_OP_READ_PART, .count = (uint16_t)part, .token = large.upload,
                                .name = name};
        if (lab_query(lab, &ask, told, &bytes).status == WIRE_NOT_FOUND) return false;
        assert_int_equal(bytes, part_of(name, large, part, wanted).value_length);
        assert_memory_equal(told, wanted, bytes);
    }
    return true;
}

uint32_t expire_keys(struct lab *lab) {
    uint32_t entries = 0;
    for (uint32_t idle = 0; idle < 100; idle++) { // a call does a limited amount of work
        uint8_t due[WIRE_VALUE_MAX];
        uint32_t count, bytes = machine_due_keys(lab->machine, lab->time_ns, due, &count);
        if (count == 0) continue;
        lab_apply(lab, &(struct ask){WIRE_OP_EXPIRE_KEYS, .value = due, .value_length = bytes});
        entries++;
        idle = 0;
    }
    return entries;
}

void assert_answer(struct machine_reply reply, uint16_t status, uint16_t detail, uint64_t amount) {
    assert_int_equal(reply.status, status);
    assert_int_equal(reply.detail, detail);
    assert_int_equal(reply.amount, amount);
}
