// Two correct nodes answer a watch with 3 and 5 events. The input changes a third answer, three bytes for each change. The client
// must get the first events unchanged, at least 3, and a position that skips none.
#include "feed.h"
#include "fuzz.h"
#include "requests/agree.h"

#define EVENT_BYTES (sizeof(struct wire_happened) + 8)

static void answer(struct agreed *to, uint32_t events) {
    *to = (struct agreed){
        {.op = WIRE_OP_FEED,
         .value_length = (uint16_t)(sizeof(struct wire_feed) + events * EVENT_BYTES),
         .revision = 10 + events,
         .index = 9 + events}};
    for (uint32_t i = 0; i < events; i++)
        memcpy(to->value.bytes + sizeof(struct wire_feed) + i * EVENT_BYTES,
               &(struct wire_happened){10 + i, .name_length = 8}, sizeof(struct wire_happened));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct agreed said[3], agreed;
    struct wire_reply replies[3];
    struct agree_value values[3];
    answer(&said[0], size % 8);
    answer(&said[1], 3);
    answer(&said[2], 5);
    for (size_t at = 0; at + 3 <= size; at += 3)
        ((uint8_t *)said)[(data[at] + 256u * (data[at + 1] % 2))] ^= data[at + 2];
    said[0].reply.op = WIRE_OP_FEED;
    said[0].reply.value_length %= WIRE_ANSWER_MAX + 1;
    for (uint32_t i = 0; i < 3; i++) {
        replies[i] = said[i].reply;
        values[i] = said[i].value;
    }
    MUST(agree_on_watch(&(struct ballot){replies, values, NULL, 7, 2, 3},
                        &(struct wire_request){.op = WIRE_OP_FEED, .revision = 10}, &agreed));
    size_t events = agreed.reply.revision - 10 + (agreed.reply.next_event > 0);
    MUST(agreed.reply.status == WIRE_OK && events >= 3 && events <= 5 && agreed.reply.index >= 12 &&
         agreed.reply.index <= 14);
    MUST(agreed.reply.value_length == sizeof(struct wire_feed) + events * EVENT_BYTES);
    MUST(memcmp(agreed.value.bytes + sizeof(struct wire_feed),
                values[2].bytes + sizeof(struct wire_feed), events * EVENT_BYTES) == 0);
    const struct wire_feed *feed = (const void *)&agreed.value;
    MUST(!(feed->flags & WIRE_FEED_HIDDEN) && feed->access == 0);
    return 0;
}
