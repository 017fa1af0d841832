// What `conclave qualify` takes from other hosts. The input is a datagram of node 2, once as it is
// and once with a correct checksum. Then it is repeated to fill the results of that node. The
// report must come out in all formats, with no control characters and no markup of the peer.
#include <string.h>

#include "fuzz.h"
#include "print.h"
#include "probes.h"

static struct meeting meeting;
static struct probes probes;

static void check_sent(void *context, uint64_t endpoint, const void *data, uint32_t bytes) {
    MUST(endpoint == 2 && message_check(data, bytes) == MESSAGE_VALID);
}

static void receive(struct packet *packet) {
    const struct message_head *head = (const struct message_head *)packet->data;
    enum message_verdict verdict = message_check(packet->data, packet->length);
    if (verdict == MESSAGE_GARBAGE) return;
    if (verdict != MESSAGE_VALID || head->type == MESSAGE_STATE || head->type == MESSAGE_PIECE)
        meeting_receive(&meeting, SECOND_NS, packet->endpoint, head);
    else if (probes_receive(&probes, SECOND_NS, packet) == PROBES_ANSWER)
        check_sent(NULL, packet->endpoint, packet->data, packet->length);
}

static void take_datagram(const uint8_t *data, size_t size, struct results *own) {
    static struct packet packet = {.endpoint = 2};
    meeting = (struct meeting){.node = 1, .run = 1, .peer_count = 1, .flags = size & STATE_BEGUN};
    meeting.peers[0] = (struct meeting_peer){2, 2, CONTACT_GOOD, .state.head.run = 2};
    MUST(probes_open(&probes, &meeting, MS_NS));
    for (int repaired = 0; repaired < 2; repaired++) {
        packet.length = (uint16_t)min_u64(size, WIRE_FRAME_MAX);
        memcpy(packet.data, data, packet.length);
        if (repaired && size >= sizeof(struct message_head))
            message_finish((struct message_head *)packet.data, packet.length);
        receive(&packet);
    }
    probes_close(&probes, own);
    meeting_finish_step(&meeting, STEPS - 1, own);
    meeting_tick(&meeting, SECOND_NS, check_sent, NULL);
}

static void check_printed(void (*print)(const struct qualify_report *, FILE *),
                          const struct qualify_report *report) {
    char *text;
    size_t bytes;
    FILE *out = open_memstream(&text, &bytes);
    print(report, out);
    fclose(out);
    for (size_t i = 0; i < bytes; i++) MUST(text[i] == '\n' || (text[i] >= ' ' && text[i] <= '~'));
    MUST(print != print_html || strstr(text, "<script") == NULL);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct results own, told;
    static struct qualify_report report;
    if (size == 0) return 0;
    take_datagram(data, size, &own);
    for (size_t i = 0; i < sizeof told; i++) ((uint8_t *)&told)[i] = data[i % size];
    told.is.cpu_count = min_u64(told.is.cpu_count, size % 2 ? 2 : UINT64_MAX); // printing is slow
    results_clean(&told);
    const struct gathered gathered = {2, 0, {{1, "a:1", &meeting.own.results}, {2, "b:1", &told}}};
    report_make(&report, &gathered);
    check_printed(print_text, &report);
    check_printed(print_html, &report);
    json_t *json = print_json(&report);
    MUST(json_array_size(json_object_get(json, "findings")) == report.finding_count);
    json_decref(json);
    return 0;
}
