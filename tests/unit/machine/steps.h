// Builds commits and uploads for the machine's tests (steps.c), and draws random ones (steps_random.c).
#ifndef MACHINE_STEPS_H
#define MACHINE_STEPS_H

#include "harness.h"
#include "model.h"

struct step { // a length of 0 with a text: strlen
    uint8_t kind;
    const void *name, *value;
    uint64_t number, amount;
    uint8_t flags, form;
    uint32_t name_length, value_length;
    struct wire_large large; // instead of a value
    uint8_t relation, mode;
};
// Returns the new length of the list. If the step does not fit, that is the old one.
uint32_t step_append(uint8_t list[WIRE_VALUE_MAX], uint32_t length, struct step step);

// Uploads the steps if they do not fit into one request.
struct machine_reply commit_in_mode(struct lab *lab, struct client *client, enum wire_commit mode,
                                    const struct step *steps, uint32_t count);
static inline struct machine_reply commit_steps(struct lab *lab, struct client *client,
                                                const struct step *steps, uint32_t count) {
    return commit_in_mode(lab, client, WIRE_COMMIT_PLAIN, steps, count);
}
#define STEPS_OF(...)                                                                              \
    (struct step[]){__VA_ARGS__}, sizeof((struct step[]){__VA_ARGS__}) / sizeof(struct step)
#define COMMIT(lab, client, ...) commit_steps(lab, client, STEPS_OF(__VA_ARGS__))
#define WITH_RESULTS(lab, client, ...)                                                             \
    commit_in_mode(lab, client, WIRE_COMMIT_RESULTS, STEPS_OF(__VA_ARGS__))

void assert_answer(struct machine_reply reply, uint16_t status, uint16_t detail, uint64_t amount);

// The bytes of a value depend on its upload.
struct ask part_of(const char *name, struct wire_large large, uint32_t part,
                   uint8_t bytes[WIRE_VALUE_MAX]);
struct machine_reply send_part(struct lab *lab, struct client *client, const char *name,
                               struct wire_large large, uint32_t part);
struct wire_large upload_value(struct lab *lab, struct client *client, const char *name,
                               uint32_t length);
// With the bytes of `like`, as far as that goes.
struct wire_large upload_operand(struct lab *lab, struct client *client, const char *name,
                                 struct wire_large like, uint32_t length);
struct wire_large put_large(struct lab *lab, struct client *client, const char *name,
                            uint32_t length);
bool has_large(struct lab *lab, const char *name, struct wire_large large); // reads all parts
// Applies what is due at lab->time_ns, as a leader does. Returns the number of entries.
uint32_t expire_keys(struct lab *lab);

// The requests of one commit after the other, some of them wrong or missing.
#define DRAWN_MAX 160u
struct drawn_commits {
    uint64_t (*draw)(void *context, uint64_t below);
    struct ask (*named)(uint32_t number, struct ask ask);
    void *context;
    uint32_t names;
    struct model *model;
    uint64_t uploads; // ids so far
    uint32_t next, count;
    struct ask asks[DRAWN_MAX];
    uint8_t values[DRAWN_MAX][WIRE_VALUE_MAX];
};
struct ask draw_commit_request(struct drawn_commits *drawn);
struct ask draw_commit_read(struct drawn_commits *drawn);

#endif
