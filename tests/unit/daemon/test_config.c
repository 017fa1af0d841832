// Tests the parser of the configuration file. Above all, a typing error must not silently select a
// default. So there is a test for each kind of error with its exact message, and each mistake must
// cause only one error.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "config.h"
#include "gso.h"
#include "store_internal.h"
#include "suite.h"

static struct config config;
static struct config_errors errors;

#define CLUSTER                                                                                    \
    "[cluster]\nid = 0xc0c1\nnodes = 1@10.0.0.1:7100, 2@10.0.0.2:7100, 3@10.0.0.3:7101\n"
#define NODE    "[node]\nid = 1\ndata_dir = /var/lib/conclave\n"
#define MINIMUM CLUSTER NODE // 6 lines

static bool parse(const char *text) {
    return config_parse(&config, "f", text, strlen(text), &errors);
}

static void accept_text(const char *text) {
    bool good = parse(text);
    if (!good) config_print_errors(&errors, stderr);
    assert_true(good);
    assert_int_equal(errors.count, 0);
}

static void must_refuse(const char *text, const char *sentence) {
    if (parse(text)) fail_msg("accepted instead of: %s", sentence);
    assert_string_equal(errors.list[0].text, sentence);
    assert_int_equal(errors.count, 1);
}

// Adds one line to the smallest valid configuration. It is line 8, in its own section.
static void refuse_key(const char *section, const char *line, const char *sentence) {
    char text[4096], expected[1024];
    snprintf(text, sizeof text, MINIMUM "[%s]\n%s\n", section, line);
    snprintf(expected, sizeof expected, "f:8: %s", sentence);
    must_refuse(text, expected);
}

static void accept_key(const char *section, const char *line) {
    char text[4096];
    snprintf(text, sizeof text, MINIMUM "[%s]\n%s\n", section, line);
    accept_text(text);
}

static void refuse_security(const char *lines, const char *part) {
    char text[4096];
    snprintf(text, sizeof text, MINIMUM "[security]\n%s\n", lines);
    assert_false(parse(text));
    assert_int_equal(errors.count, 1);
    if (strstr(errors.list[0].text, part) == NULL) fail_msg("%s", errors.list[0].text);
}

static void only_a_choice_lets_the_secret_count_beside_a_certificate(void **state) {
    accept_key("security", "credentials = c");
    assert_true(config_is_secure(&config) && !config.security.pre_shared);
    accept_key("security", "secret = s");
    assert_true(config_is_secure(&config) && config.security.pre_shared);
    accept_key("security", "secret = s\ncredentials = c\npre_shared = off");
    assert_false(config.security.pre_shared);
    accept_key("security", "secret = s\ncredentials = c\npre_shared = on");
    assert_true(config.security.pre_shared);
    refuse_security("secret = s\ncredentials = c", "needs pre_shared = on or off");
    refuse_security("credentials = c\npre_shared = on", "add secret = FILE");
    refuse_security("secret = s\npre_shared = off", "add credentials = FILE");
    refuse_security("administrators = a", "no effect on an open node");
    refuse_security("credentials = c\nopen = on", "contradicts");
}

static bool is_local(const char *address, const char *more) {
    char text[512];
    snprintf(text, sizeof text, "[cluster]\nid = 1\nnodes = 1@%s:7100\n" NODE "%s", address, more);
    accept_text(text);
    return config_is_local(&config);
}

static void only_loopback_is_local(void **state) {
    assert_true(is_local("127.1.2.3", "") && is_local("[::1]", "") && is_local("localhost", ""));
    assert_false(is_local("10.0.0.1", "") || is_local("[fd00::1]", "") || is_local("db-1", ""));
    assert_false(is_local("127.0.0.1", "listen = 0.0.0.0:7100"));
    assert_false(is_local("127.0.0.1", "listen = [::]:7100"));
    assert_false(is_local("10.0.0.1", "listen = 127.0.0.1:7100")); // behind a proxy
    assert_false(is_local("localhost", "[port]\ntype = dpdk"));
}

static void defaults_are_those_documented(void **state) {
    (void)state;
    accept_text(MINIMUM);
    const struct node_options *o = &config.node;
    assert_true(o->cluster == 0xc0c1 && o->id == 1 && o->node_count == 3 && !o->memory);
    assert_true(o->never_founds && !config.security.is_open);
    assert_true(o->nodes[2].id == 3 &&
                o->nodes[2].endpoint == wire_endpoint_encode(0x0a000003, 7101));
    assert_true(config.endpoint == wire_endpoint_encode(0x0a000001, 7100));
    assert_string_equal(config.data_dir, "/var/lib/conclave");
    assert_true(o->election_ns == 150000000 && o->heartbeat_ns == 30000000);
    assert_true(o->log_entries == 262144 && o->log_bytes == 16 << 20 && o->window_entries == 1024);
    assert_true(o->segment_bytes == 64 << 20 && o->segment_count == 4 && o->snapshot_percent == 50);
    assert_true(o->limits.sessions == 16384 && o->limits.leases == 1048576 &&
                o->limits.locks == 1048576 && o->limits.claims == 2097152);
    assert_true(o->history_bytes == 4 << 20 && o->watches == 16384);
    assert_true(config.durability == CONFIG_DISK && config.port.type == CONFIG_UDP);
    assert_true(config.port.buffer_bytes == 4 << 20 && config.port.eal[0] == 0);
    assert_true(config.topology.port.count == 0 && config.topology.consensus.count == 0 &&
                config.topology.wal.count == 0 && config.topology.idle == CONFIG_IDLE_AUTO);
}

// A profile sets all times. A file can still set each of them.
#define BEACONS_ALLOWED                                                                            \
    "; allowed: off, or up to 15 beacons as ID@ADDRESS:PORT, separated by commas"

static void beacons_are_addresses_of_different_nodes(void **state) {
    accept_key("cluster", "beacons = 1@10.1.0.1:7101,\t9@[fd00::9]:7101");
    assert_true(config.beacons.count == 2 && config.node.answer_ns == 3000000);
    accept_key("cluster", "beacons = Off");
    assert_int_equal(config.node.answer_ns, 0);
    refuse_key("cluster", "beacons = 1@a:7",
               "[cluster] beacons: \"1@a:7\" has a name instead of an address" BEACONS_ALLOWED);
    refuse_key("cluster", "beacons = on",
               "[cluster] beacons: \"on\" is not a beacon" BEACONS_ALLOWED);
    refuse_key("cluster", "beacons = 1@10.1.0.1:7, 2@10.1.0.1:7",
               "[cluster] beacons: \"2@10.1.0.1:7\" has the id or the address of another "
               "beacon" BEACONS_ALLOWED);
    char line[CONFIG_LINE_BYTES], sentence[256];
    snprintf(line, sizeof line, "beacons = %0*d", CONFIG_EAL_BYTES, 0);
    snprintf(sentence, sizeof sentence, "[cluster] beacons: \"%060d\" is too long" BEACONS_ALLOWED,
             0);
    refuse_key("cluster", line, sentence);
}

static void a_profile_gives_what_is_not_given(void **state) {
    (void)state;
    const struct node_options *o = &config.node;
    accept_key("raft", "profile = fast");
    assert_true(o->election_ns == 10000000 && o->heartbeat_ns == 2000000);
    assert_false(o->lease_reads);
    accept_key("raft", "profile = wide-area\nlease_reads = on");
    assert_true(o->lease_reads);
    assert_true(o->election_ns == 1500000000 && o->heartbeat_ns == 300000000);
    assert_int_equal(o->window_entries, 16384);
    accept_key(
        "raft",
        "log_entries = 1024\nprofile = wide-area"); // the window is limited to the size of the log
    assert_int_equal(o->window_entries, 1024);
    accept_key("raft", "election = 20ms\nprofile = fast\nwindow = 7");
    assert_true(o->election_ns == 20000000 && o->heartbeat_ns == 4000000);
    assert_int_equal(o->window_entries, 7);
    refuse_key("raft", "heartbeat = 30ms\nprofile = fast",
               "[raft] heartbeat: 30ms is more than a third of election (10ms), so two lost "
               "heartbeats would start an election; allowed: at most a third");
    refuse_key(
        "raft", "profile = quick",
        "[raft] profile: \"quick\" is not a valid value; allowed: default, fast or wide-area");
}

static void every_key_is_read(void **state) {
    (void)state;
    accept_text("; a comment\n# another\n\n"
                "[cluster]\nid=18446744073709551615\nnodes =7@192.168.1.7:1\n"
                "[node]\n  id = 7\n\tdata_dir = a dir\ndurability = memory ; loud\n"
                "[port]\r\ntype = dpdk\r\neal = --in-memory -a 0000:01:00.0,x=y:z\r\n"
                "device = 0000:01:00.0\nrx_descriptors = 64\ntx_descriptors = 32768\n"
                "gateway = 192.168.1.1\nprefix_length = 24\ntake_over = on\n"
                "[raft]\nelection = 2 s\nheartbeat = 1500us\nlog_entries = 1024\nlog_size = 64KiB\n"
                "window = 1024\n[wal]\nsegment_size = 1GiB\nsegments = 32\n[snapshot]\nat = 90%\n"
                "[limits]\nsessions = 1\nleases = 2\nlocks = 3\nclaims = 4\n"
                "history = 64KiB\nwatches = 5\n"
                "[topology]\nport = 0\nconsensus = 1023\nwal = 0\nidle = spin");
    const struct node_options *o = &config.node;
    assert_true(o->cluster == UINT64_MAX && o->id == 7 && o->node_count == 1 && o->memory);
    assert_string_equal(config.data_dir, "a dir");
    assert_string_equal(config.port.eal, "--in-memory -a 0000:01:00.0,x=y:z");
    assert_string_equal(config.port.device, "0000:01:00.0");
    assert_true(config.port.rx_descriptors == 64 && config.port.tx_descriptors == 32768);
    assert_true(config.port.gateway == 0xc0a80101 && config.port.prefix_length == 24);
    assert_true(config.port.take_over);
    assert_true(o->election_ns == 2000000000 && o->heartbeat_ns == 1500000);
    assert_true(o->log_entries == 1024 && o->log_bytes == 65536 && o->window_entries == 1024);
    assert_true(o->segment_bytes == 1 << 30 && o->segment_count == 32 && o->snapshot_percent == 90);
    assert_true(o->limits.sessions == 1 && o->limits.leases == 2 && o->limits.locks == 3 &&
                o->limits.claims == 4);
    assert_true(o->history_bytes == 65536 && o->watches == 5);
    assert_true(config.topology.port.cpu[0] == 0 && config.topology.consensus.cpu[0] == 1023 &&
                config.topology.wal.cpu[0] == 0 && config.topology.idle == CONFIG_IDLE_SPIN);
}

static void lines_that_are_none(void **state) {
    (void)state;
    must_refuse("id = 1\n" MINIMUM,
                "f:1: id: is outside any [section]; move it into the section that it belongs to");
    must_refuse(MINIMUM "rubbish\n",
                "f:7: expected [section], key = value or a comment (; or #), not \"rubbish\"");
    must_refuse(
        MINIMUM "durability: disk\n",
        "f:7: expected [section], key = value or a comment (; or #), not \"durability: disk\"");
    must_refuse(
        MINIMUM "durability ; = disk\n",
        "f:7: expected [section], key = value or a comment (; or #), not \"durability ; = disk\"");
    must_refuse(
        MINIMUM "[raft\n",
        "f:7: \"[raft\" is not a section; expected [section] and nothing else on this line");
    must_refuse(MINIMUM "[raft] window = 3\n",
                "f:7: \"[raft] window = 3\" is not a section; expected "
                "[section] and nothing else on this line");
    accept_text(MINIMUM "[raft] ; times\nwindow = 3\n");
}

static void names_that_are_none(void **state) {
    (void)state;
    must_refuse(MINIMUM "[rafts]\nwindow = 3\nelection = x\n",
                "f:7: [rafts]: no such section; allowed: [cluster], [node], [security], [port], "
                "[consensus], "
                "[raft], [wal], "
                "[snapshot], [limits], [topology], [status]");
    must_refuse(MINIMUM "[]\n", "f:7: []: no such section; allowed: [cluster], [node], [security], "
                                "[port], [consensus], [raft], "
                                "[wal], [snapshot], [limits], [topology], [status]");
    // inih would truncate this name to 49 bytes.
    must_refuse(
        MINIMUM "[raftraftraftraftraftraftraftraftraftraftraftraftraftraft]\n",
        "f:7: [raftraftraftraftraftraftraftraftraftraftraftraftraftraft]: no such section; "
        "allowed: [cluster], [node], [security], [port], [consensus], [raft], [wal], [snapshot], "
        "[limits], [topology], [status]");
    refuse_key("raft", "electoin = 100ms",
               "[raft] electoin: no such key; allowed: profile, election, heartbeat, log_entries, "
               "log_size, window, lease_reads");
    refuse_key("raft", "elections = 100ms",
               "[raft] elections: no such key; allowed: profile, election, heartbeat, log_entries, "
               "log_size, window, lease_reads");
    refuse_key("raft", "= 5",
               "[raft]: no such key; allowed: profile, election, heartbeat, log_entries, "
               "log_size, window, lease_reads");
    must_refuse(MINIMUM "[raft]\nwindow = 3\nwindow = 3\n",
                "f:9: [raft] window: already set in line 8; delete one of the two lines");
    accept_text(MINIMUM "[wal]\nsubmit = worker\n[wal]\nsubmit = direct\n");
    assert_int_equal(config.submit, CONFIG_SUBMIT_DIRECT);
}

static void files_that_are_none(void **state) {
    (void)state;
    assert_false(config_parse(&config, "f", "\xff\xfe[\0c\0", 6, &errors));
    assert_string_equal(errors.list[0].text,
                        "f:1: the file is UTF-16; save it as plain UTF-8 or ASCII");
    assert_int_equal(errors.count, 1);
    static const char with_zero[] = MINIMUM "[raft]\nwin\0dow = 3\n";
    assert_false(config_parse(&config, "f", with_zero, sizeof with_zero - 1, &errors));
    assert_string_equal(
        errors.list[0].text,
        "f:8: the line contains a zero byte; the file must be plain text (UTF-8 or ASCII)");
    assert_int_equal(errors.count, 1);
}

static void lines_too_long(void **state) {
    (void)state;
    char line[2300] = "; ";
    memset(line + 2, 'x', 2200);
    refuse_key("raft", line, "the line has 2202 bytes; at most 2174 are allowed");
    line[2174] = 0;
    accept_key("raft", line);
    // The longest value is accepted. A longer one is refused, not truncated.
    char text[4096], value[2100];
    memset(value, 'v', sizeof value);
    value[CONFIG_EAL_BYTES - 1] = 0;
    snprintf(text, sizeof text, MINIMUM "[port]\ntype = dpdk\neal = %s\n", value);
    accept_text(text);
    assert_string_equal(config.port.eal, value);
    value[CONFIG_EAL_BYTES - 1] = 'v';
    value[CONFIG_EAL_BYTES] = 0;
    snprintf(text, sizeof text, MINIMUM "[port]\ntype = dpdk\neal = %s\n", value);
    must_refuse(text,
                "f:9: [port] eal: "
                "\"vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv\" is too long; "
                "allowed: 0 to 2047 bytes");
}

static void required_keys(void **state) {
    (void)state;
    must_refuse(
        "[cluster]\nnodes = 1@10.0.0.1:7100\n" NODE,
        "f: [cluster] id: missing, and there is no default; allowed: 1 to 2^64-1, decimal or 0x "
        "hexadecimal");
    must_refuse("[cluster]\nid = 1\n" NODE,
                "f: [cluster] nodes: missing, and there is no default; allowed: 1 to 9 nodes as "
                "ID@HOST:PORT, separated by commas");
    must_refuse(CLUSTER "[node]\ndata_dir = x\n",
                "f: [node] id: missing, and there is no default; allowed: 1 to 65535");
    must_refuse(CLUSTER "[node]\nid = 1\n",
                "f: [node] data_dir: missing, and there is no default; allowed: 1 to 479 bytes");
    assert_false(parse(""));
    assert_int_equal(errors.count, 4);
}

#define CPUS "0 to 1023, or one such number for each group, separated by commas"

static void numbers(void **state) {
    (void)state;
    must_refuse("[cluster]\nid = 0\nnodes = 1@10.0.0.1:7100\n" NODE,
                "f:2: [cluster] id: \"0\" is out of range; allowed: 1 to 2^64-1, decimal or 0x "
                "hexadecimal");
    must_refuse(
        "[cluster]\nid = 18446744073709551616\nnodes = 1@10.0.0.1:7100\n" NODE,
        "f:2: [cluster] id: \"18446744073709551616\" is out of range; allowed: 1 to 2^64-1, "
        "decimal or 0x hexadecimal");
    must_refuse("[cluster]\nid = 0x\nnodes = 1@10.0.0.1:7100\n" NODE,
                "f:2: [cluster] id: \"0x\" is not a number; allowed: 1 to 2^64-1, decimal or 0x "
                "hexadecimal");
    must_refuse("[cluster]\nid = c0c1\nnodes = 1@10.0.0.1:7100\n" NODE,
                "f:2: [cluster] id: \"c0c1\" is not a number; allowed: 1 to 2^64-1, decimal or 0x "
                "hexadecimal");
    refuse_key("wal", "segments = 2", "[wal] segments: \"2\" is out of range; allowed: 3 to 32");
    refuse_key("wal", "segments = 33", "[wal] segments: \"33\" is out of range; allowed: 3 to 32");
    refuse_key("wal", "segments = -3",
               "[wal] segments: \"-3\" is not a whole number; allowed: 3 to 32");
    refuse_key("wal", "segments = +3",
               "[wal] segments: \"+3\" is not a whole number; allowed: 3 to 32");
    refuse_key("wal", "segments = 0x3",
               "[wal] segments: \"0x3\" is not a whole number; allowed: 3 to 32");
    refuse_key("wal", "segments =", "[wal] segments: \"\" is not a whole number; allowed: 3 to 32");
    refuse_key("wal", "segments = 4.0",
               "[wal] segments: \"4.0\" is not a whole number; allowed: 3 to 32");
    refuse_key("wal", "segments = 4#four",
               "[wal] segments: \"4#four\" is not a whole number; allowed: 3 to 32; a comment "
               "needs a blank before it");
    refuse_key("wal", "segments = 4294967299", // would be 3 in 32 bits
               "[wal] segments: \"4294967299\" is out of range; allowed: 3 to 32");
    refuse_key("raft", "log_entries = 3000",
               "[raft] log_entries: \"3000\" is not a power of two; allowed: 1024 to 16777216, a "
               "power of two");
    refuse_key("snapshot", "at = 91", "[snapshot] at: \"91\" is out of range; allowed: 1% to 90%");
    refuse_key("snapshot", "at = half",
               "[snapshot] at: \"half\" is not a percentage; allowed: 1% to 90%");
    refuse_key("topology", "port = 1024\nconsensus = 1\nwal = 1",
               "[topology] port: \"1024\" is out of range; allowed: " CPUS);
    refuse_key("topology", "port = any\nconsensus = 1\nwal = 1",
               "[topology] port: \"any\" is not a CPU number; allowed: " CPUS);
}

static void durations_are_those_of_the_command_line(void **state) {
    static const struct {
        const char *text;
        uint64_t us;
    } good[] = {{"1.5s", 1500000},
                {"10m", 600000000},
                {"1H", 3600000000},
                {"2 s", 2000000},
                {"1h30m", 5400000000},
                {"0.25ms", 250},
                {"1s5us", 1000005},
                {"0s", 0},
                {"0.999999999d", 86399999913}};
    uint64_t ns;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(config_parse_number(CONFIG_KIND_DURATION, good[i].text, &ns),
                         CONFIG_PARSED);
        assert_int_equal(ns, good[i].us * 1000);
    }
    static const char *const bad[] = {"",    "s",   "1 0s", "1m s", "1s1m",
                                      "1.s", "-1s", "5min", "1e3s"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(config_parse_number(CONFIG_KIND_DURATION, bad[i], &ns), CONFIG_PARSED_NOT);
    assert_int_equal(config_parse_number(CONFIG_KIND_DURATION, "99999999999999999999us", &ns),
                     CONFIG_PARSED_OVERFLOW);
}

static void units(void **state) {
    (void)state;
    refuse_key("raft", "election = 150",
               "[raft] election: \"150\" is not a duration; allowed: 10ms to 60s, in us, ms, s, m, "
               "h or d");
    refuse_key("raft", "election = 150 msec",
               "[raft] election: \"150 msec\" is not a duration; allowed: 10ms to 60s, in us, ms, "
               "s, m, h or d");
    refuse_key("raft", "election = 1,5s",
               "[raft] election: \"1,5s\" is not a duration; allowed: 10ms to 60s, in us, ms, s, "
               "m, h or d");
    refuse_key("raft", "election = 9999us",
               "[raft] election: \"9999us\" is out of range; allowed: 10ms to 60s, in us, ms, s, "
               "m, h or d");
    refuse_key(
        "raft", "election = 61s",
        "[raft] election: \"61s\" is out of range; allowed: 10ms to 60s, in us, ms, s, m, h or d");
    refuse_key(
        "raft", "election = 18446744074s", // would overflow in nanoseconds
        "[raft] election: \"18446744074s\" is out of range; allowed: 10ms to 60s, in us, ms, "
        "s, m, h or d");
    refuse_key("raft", "heartbeat = 999us",
               "[raft] heartbeat: \"999us\" is out of range; allowed: 1ms to 20s, in us, ms, s, m, "
               "h or d");
    refuse_key(
        "raft", "log_size = 16MB",
        "[raft] log_size: \"16MB\" is not a size; allowed: 64KiB to 1GiB, a power of two, in "
        "KiB, MiB or GiB");
    refuse_key(
        "raft", "log_size = 16777216",
        "[raft] log_size: \"16777216\" is not a size; allowed: 64KiB to 1GiB, a power of two, "
        "in KiB, MiB or GiB");
    refuse_key(
        "raft", "log_size = 3MiB",
        "[raft] log_size: \"3MiB\" is not a power of two; allowed: 64KiB to 1GiB, a power of "
        "two, in KiB, MiB or GiB");
    refuse_key("wal", "segment_size = 1025KiB",
               "[wal] segment_size: \"1025KiB\" is not a valid multiple; allowed: 1MiB to 1GiB, a "
               "multiple of 4KiB, in KiB, MiB or GiB");
    refuse_key("wal", "segment_size = 2GiB",
               "[wal] segment_size: \"2GiB\" is out of range; allowed: 1MiB to 1GiB, a multiple of "
               "4KiB, in KiB, MiB or GiB");
    refuse_key("port", "buffer = 1KiB",
               "[port] buffer: \"1KiB\" is out of range; allowed: 64KiB to "
               "1GiB, in KiB, MiB or GiB");
}

static void words(void **state) {
    (void)state;
    must_refuse(MINIMUM "durability = ram\n",
                "f:7: [node] durability: \"ram\" is not a valid value; allowed: disk or memory");
    must_refuse(MINIMUM "durability = disks\n",
                "f:7: [node] durability: \"disks\" is not a valid value; allowed: disk or memory");
    refuse_key("port", "type = tcp",
               "[port] type: \"tcp\" is not a valid value; allowed: udp or dpdk");
    refuse_key(
        "topology", "idle = busy",
        "[topology] idle: \"busy\" is not a valid value; allowed: auto, spin, yield or sleep");
    must_refuse(CLUSTER "[node]\nid = 1\ndata_dir =\n",
                "f:6: [node] data_dir: \"\" is empty; allowed: 1 to 479 bytes");
    accept_text(MINIMUM);
    assert_int_equal(config.node.write_budget, WRITE_BUDGET_OFF);
    refuse_key("wal", "write_budget = Auto",
               "[wal] write_budget: a node no longer guesses its budget, so remove this line. If "
               "the disk has an IOPS limit, write a number a little below it instead: conclave "
               "qualify suggests one");
    accept_key("wal", "write_budget = Off");
    assert_int_equal(config.node.write_budget, WRITE_BUDGET_OFF);
    refuse_key("wal", "write_budget = 1",
               "[wal] write_budget: \"1\" is out of range; allowed: off, or 10 to 1000000");
}

static void refuse_nodes(const char *nodes, const char *what) {
    char text[1024], expected[512];
    snprintf(text, sizeof text, "[cluster]\nid = 1\nnodes = %s\n" NODE, nodes);
    snprintf(expected, sizeof expected,
             "f:3: [cluster] nodes: %s; allowed: 1 to 9 nodes as ID@HOST:PORT, separated by commas",
             what);
    must_refuse(text, expected);
}

static void names_and_ipv6(void **state) {
    char printed[4096];
    accept_text(
        "[cluster]\nid = 1\nnodes = 1@db-1.example.:7100, 2@[fd00::2]:7100,3@10.0.0.3:1\n" NODE
        "listen = [::]:7200\n");
    assert_int_equal(config.node.nodes[0].endpoint, 0);
    assert_true(config.node.nodes[1].endpoint & ENDPOINT_IPV6);
    FILE *out = fmemopen(printed, sizeof printed, "w");
    config_print(&config, out);
    fclose(out);
    assert_non_null(
        strstr(printed, "nodes = 1@db-1.example.:7100, 2@[fd00::2]:7100, 3@10.0.0.3:1\n"));
    assert_non_null(strstr(printed, "listen = [::]:7200\n"));
    refuse_nodes("1@db:1, 2@DB:1", "\"2@DB:1\" has the same address and port as another node");
    refuse_key(
        "node", "listen = db:1",
        "[node] listen: \"db:1\" is not an address with a port; allowed: IPV4:PORT or [IPV6]:PORT");
    assert_false(parse("[cluster]\nid = 1\nnodes = 1@[fd00::1]:7100, 2@10.0.0.2:7100\n" NODE
                       "[port]\ntype = dpdk\n"));
    assert_non_null(strstr(errors.list[0].text, "a DPDK port uses either IPv4 or IPv6"));
}

static void nodes(void **state) {
    (void)state;
    static const char *const bad[] = {
        "10.0.0.1:7100",       "1@10.0.0.1",       "1@ho/st:7100",     "0@10.0.0.1:7100",
        "65536@10.0.0.1:7100", "1@10.0.0.1:0",     "1@10.0.0.1:65536", "1@10.0.0:7100",
        "1@010.0.0.256:7100",  "1@0.0.0.0:7100",   "1@224.0.0.1:7100", "1@255.255.255.255:7",
        "1@[::]:7100",         "1@::1:7100",       "1@[ff02::2]:7100", "1@0x7f000001:7100",
        "1@10.0.0.1 :7100",    "x1@10.0.0.1:7100", "1:10.0.0.1@7100"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        char what[128];
        snprintf(what, sizeof what, "\"%s\" is not a node", bad[i]);
        refuse_nodes(bad[i], what);
    }
    refuse_nodes("", "\"\" is not a node");
    refuse_nodes("1@10.0.0.1:7100,", "\"\" is not a node");
    refuse_nodes("1@10.0.0.1:1, 1@10.0.0.2:1", "\"1@10.0.0.2:1\" has the same id as another node");
    refuse_nodes("1@10.0.0.1:1, 2@10.0.0.1:1",
                 "\"2@10.0.0.1:1\" has the same address and port as another node");
    refuse_nodes("1@10.0.0.1:1,2@10.0.0.1:2,3@10.0.0.1:3,4@10.0.0.1:4,5@10.0.0.1:5,6@10.0.0.1:6,"
                 "7@10.0.0.1:7,8@10.0.0.1:8,9@10.0.0.1:9,10@10.0.0.1:10",
                 "\"10@10.0.0.1:10\" is one node too many");
    must_refuse(
        CLUSTER "[node]\nid = 4\ndata_dir = x\n",
        "f:5: [node] id: 4 is not in [cluster] nodes; allowed: the id of one of those nodes");
}

static void keys_against_each_other(void **state) {
    (void)state;
    refuse_key("raft", "heartbeat = 51ms",
               "[raft] heartbeat: 51ms is more than a third of election (150ms), so two lost "
               "heartbeats would start an election; allowed: at most a third");
    accept_key("raft", "heartbeat = 50ms");
    accept_key("raft", "election = 10ms"); // the heartbeat depends on it
    assert_true(config.node.heartbeat_ns == 2000000);
    accept_key("raft", "election = 150001us"); // a fifth of it is not a whole number of
                                               // microseconds, which --check could not print
    assert_true(config.node.heartbeat_ns == 30000000);
    refuse_key("raft", "window = 65537",
               "[raft] window: \"65537\" is out of range; allowed: 1 to 65536");
    refuse_key("raft", "window = 2000\nlog_entries = 1024",
               "[raft] window: 2000 entries are more than the log in memory holds; allowed: at "
               "most log_entries (1024)");
    refuse_key("raft", "log_size = 128MiB",
               "[raft] log_size: 131072 KiB is more than a quarter of the log on disk ([wal] "
               "segments * segment_size = 262144 KiB), so the log on disk could fill up and stay "
               "full; allowed: at most a quarter");
    accept_key("raft", "log_size = 64MiB");
    refuse_key("port", "eal = --no-huge",
               "[port] eal: has no effect with type = udp; remove it, or set type = dpdk");
    refuse_key("port", "buffer = 1MiB\ntype = dpdk",
               "[port] buffer: has no effect with type = dpdk; remove it, or set type = udp");
    accept_key("port", "trains = off");
    assert_int_equal(config.port.gso, GSO_OFF);
    refuse_key("port", "gateway = 10.0.0.254\ntype = dpdk",
               "[port] gateway: has no effect with prefix_length = 0, because every address then "
               "counts as a neighbour; set prefix_length to 1 to 32");
    refuse_key("port", "gateway = 10.0.1.254\ntype = dpdk\nprefix_length = 24",
               "[port] gateway: is outside this node's subnet (prefix_length 24), so the node "
               "cannot reach it; allowed: an address in that subnet");
    refuse_key("port", "gateway = 10.0.0\ntype = dpdk\nprefix_length = 24",
               "[port] gateway: \"10.0.0\" is not the address of a host; allowed: an IPv4 or IPv6 "
               "address");
    refuse_key("topology", "port = 1",
               "[topology] wal: missing, but another stage has a CPU; set all three of port, "
               "consensus and wal (stages with the same CPU share a thread), or none");
}

// ---------------------------------------------------------------- groups

#define GROUPS(n, nodes) "[cluster]\nid = 7\ngroups = " n "\nnodes = " nodes "\n" NODE

static void groups_need_room(void **state) {
    (void)state;
    accept_text(GROUPS("16", "1@10.0.0.1:65520, 2@10.0.0.2:65520"));
    must_refuse(GROUPS("17", "1@10.0.0.1:7100"),
                "f:3: [cluster] groups: \"17\" is out of range; allowed: 1 to 16");
    must_refuse(
        GROUPS("3", "1@10.0.0.1:65533, 2@10.0.0.2:65534"),
        "f:3: [cluster] groups: node 2 would need ports up to 65536, and the highest port is "
        "65535; use fewer groups or a lower port");
    accept_text(GROUPS("3", "1@10.0.0.1:7103, 2@10.0.0.1:7100"));
    must_refuse(
        GROUPS("4", "1@10.0.0.1:7103, 2@10.0.0.1:7100"),
        "f:3: [cluster] groups: each group needs its own port, and the ports of nodes 2 and 1 "
        "are too close together; allowed: ports at least 4 apart on the same address");
    char text[1024], name[CONFIG_DATA_DIR_BYTES];
    memset(name, 'd', sizeof name);
    name[471] = 0;
    snprintf(text, sizeof text, "%sdata_dir = %s\n",
             "[cluster]\nid = 7\ngroups = 2\nnodes = 1@10.0.0.1:7100\n[node]\nid = 1\n", name);
    must_refuse(text,
                "f:7: [node] data_dir: too long, because each group needs a directory below it; "
                "allowed: at most 470 bytes");
}

static void groups_have_cpus(void **state) {
    (void)state;
#define THREE GROUPS("3", "1@10.0.0.1:7100")
    accept_text(THREE "[topology]\nport = 1\nconsensus = 2, 3,4\nwal = 5\n");
    assert_int_equal(config.topology.consensus.count, 3);
    must_refuse(
        THREE "[topology]\nport = 1\nconsensus = 2, 3\nwal = 5\n",
        "f:10: [topology] consensus: 2 CPUs for 3 groups; allowed: one CPU for all groups, or "
        "one for each");
    must_refuse(
        MINIMUM "[topology]\nport = 1\nconsensus = 2\nwal = 5, 6\n",
        "f:10: [topology] wal: 2 CPUs for 1 group; allowed: one CPU for all groups, or one for "
        "each");
    refuse_key("topology", "consensus = 2,,3\nport = 1\nwal = 5",
               "[topology] consensus: \"\" is not a CPU number; allowed: " CPUS);
}

static void each_group_has_its_own(void **state) {
    (void)state;
    static struct config part;
    accept_text(THREE "[topology]\nport = 1\nconsensus = 2, 3, 4\nwal = 5\n");
    config_of_group(&config, 2, &part);
    assert_int_equal(part.node.group, wire_group_encode(2, 3));
    assert_true(part.endpoint == wire_endpoint_encode(0x0a000001, 7102));
    assert_true(part.node.nodes[0].endpoint == part.endpoint);
    assert_string_equal(part.data_dir, "/var/lib/conclave/group-2");
    assert_true(part.topology.port.cpu[0] == 1 && part.topology.consensus.cpu[0] == 4);
    // The first group has the same configuration as a cluster with one group.
    config_of_group(&config, 0, &part);
    assert_true(part.endpoint == config.endpoint);
    assert_string_equal(part.data_dir, config.data_dir);
    accept_text(MINIMUM);
    config_of_group(&config, 0, &part);
    assert_memory_equal(&part, &config, sizeof part);
}

// One mistake causes one error: a value that cannot be read is not compared with others.
static void a_mistake_is_told_once(void **state) {
    (void)state;
    refuse_key("raft", "election = never\nheartbeat = 10s",
               "[raft] election: \"never\" is not a duration; allowed: 10ms to 60s, in us, ms, s, "
               "m, h or d");
    refuse_key(
        "raft", "log_entries = 7\nwindow = 65536",
        "[raft] log_entries: \"7\" is out of range; allowed: 1024 to 16777216, a power of two");
    refuse_key("port", "type = pmd\neal = --no-huge",
               "[port] type: \"pmd\" is not a valid value; allowed: udp or dpdk");
    must_refuse("[cluster]\nid = 1\nnodes = 2@10.0.0.1:7100, x\n" NODE,
                "f:3: [cluster] nodes: \"x\" is not a node; allowed: 1 to 9 nodes as ID@HOST:PORT, "
                "separated by commas");
}

static void all_mistakes_are_told(void **state) {
    (void)state;
    assert_false(parse("[topology]\nidle = x\n[cluster]\nid = 0\n[nod]\n[raft]\nheartbeat = 5s\n"));
    assert_int_equal(errors.count, 7);
    static const uint32_t lines[] = {2, 4, 5, 7, 0, 0, 0};
    for (uint32_t i = 0; i < 7; i++) assert_int_equal(errors.list[i].line, lines[i]);
    // With more errors than fit into the list, it has the first ones of the file.
    char text[4096] = "[raft]\n";
    for (uint32_t i = 0; i < 100; i++) strcat(text, "nonsense\n");
    assert_false(parse(text));
    assert_int_equal(errors.count, 104);
    assert_int_equal(errors.list[CONFIG_ERRORS_MAX - 1].line, CONFIG_ERRORS_MAX + 1);
    char *printed = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&printed, &bytes);
    config_print_errors(&errors, out);
    fclose(out);
    assert_non_null(strstr(printed, "f:21: expected [section]"));
    assert_null(strstr(printed, "f:22:"));
    assert_string_equal(printed + bytes - strlen("and 84 more\n"), "and 84 more\n");
    free(printed);
}

static char *print_config(void) {
    char *printed = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&printed, &bytes);
    config_print(&config, out);
    fclose(out);
    return printed;
}

static void what_is_printed_reads_back(void **state) {
    (void)state;
    static const char *const texts[] = {
        MINIMUM,
        MINIMUM "durability = memory\n[port]\nbuffer = 1GiB\n[limits]\nclaims = 77\n",
        CLUSTER "[node]\nid = 3\ndata_dir = x y\n[raft]\nelection = 1001ms\nheartbeat = 1001us\n"
                "log_size = 128KiB\n[wal]\nsegment_size = 1028KiB\n[snapshot]\nat = 7\n"
                "[topology]\nport = 0\nconsensus = 1\nwal = 1\nidle = sleep\n",
        MINIMUM "[topology]\nport = 1\nconsensus = 2\nwal = 3\n[wal]\nwrite_budget = 2500\n",
        GROUPS("2", "1@10.0.0.1:7100") "[topology]\nport = 1\nconsensus = 2, 3\nwal = 3\n",
        MINIMUM "[port]\ntype = dpdk\neal = --vdev net_ring0,x=y -l 1\ndevice = net_ring0\n"
                "gateway = 10.0.0.254\nprefix_length = 24\n"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        accept_text(texts[i]);
        struct config before = config;
        char *first = print_config();
        accept_text(first);
        memset(before.line, 0, sizeof before.line);
        memset(config.line, 0, sizeof config.line);
        assert_memory_equal(&before, &config, sizeof config);
        char *second = print_config();
        assert_string_equal(first, second);
        free(first);
        free(second);
    }
}

static void files_from_disk(void **state) {
    (void)state;
    assert_false(config_read(&config, "/nonexistent/x.ini", &errors));
    assert_string_equal(errors.list[0].text,
                        "/nonexistent/x.ini: cannot be read: No such file or directory");
    assert_false(config_read(&config, "/", &errors));
    assert_string_equal(errors.list[0].text, "/: cannot be read: Is a directory");
    assert_false(config_read(&config, "/dev/zero", &errors));
    assert_string_equal(errors.list[0].text,
                        "/dev/zero: longer than 65536 bytes: is it a configuration file?");
}

static const struct config_key *key_named(const char *name) {
    uint32_t count, i = 0;
    const struct config_key *keys = config_keys(&count);
    while (i < count && strcmp(keys[i].name, name) != 0) i++;
    assert_true(i < count);
    return &keys[i];
}

// The table repeats constants of other modules, because it must not include their internal headers.
static void limits_are_those_of_the_modules(void **state) {
    (void)state;
    assert_int_equal(key_named("segments")->max, STORE_SEGMENTS_MAX);
    assert_int_equal(key_named("segment_size")->min, 4 * STORE_BATCH_BYTES);
    assert_int_equal(key_named("segment_size")->multiple, STORE_BLOCK);
    assert_int_equal(key_named("nodes")->max, RAFT_NODES_MAX);
}

static void assert_data_dir(const char *line, const char *expected) {
    char text[1024], *printed;
    size_t bytes;
    snprintf(text, sizeof text, CLUSTER "[node]\nid = 1\ndata_dir = %s\n", line);
    accept_text(text);
    assert_string_equal(config.data_dir, expected);
    FILE *out = open_memstream(&printed, &bytes);
    config_print(&config, out);
    fclose(out);
    accept_text(printed);
    free(printed);
    assert_string_equal(config.data_dir, expected);
}

static void files_as_people_write_them(void **state) {
    accept_text("\xef\xbb\xbf" MINIMUM);
    accept_text("[cluster]\rid = 1\rnodes = 1@10.0.0.1:7100\r[node]\rid = 1\rdata_dir = d\r");
    accept_text(
        MINIMUM
        "Durability\t=\t\"Memory\"\t# for tests\n[RAFT] # times\nElection = '2S' ; far away\n");
    assert_true(config.node.memory && config.node.election_ns == 2000000000);
    setenv("HOME", "/home/x", 1);
    assert_data_dir("/x/d3 # the fast disk", "/x/d3");
    assert_data_dir("/x/d#3", "/x/d#3");
    assert_data_dir("\"/x/d #3 ; y\" # it's quoted", "/x/d #3 ; y");
    assert_data_dir("~/d", "/home/x/d");
    assert_data_dir("\"$HOME/d\"", "/home/x/d");
    assert_data_dir("/a${HOME}b~", "/a/home/xb~");
    assert_data_dir("'~/$HOME'", "~/$HOME");
}

static void what_cannot_be_guessed_is_named(void **state) {
    unsetenv("HOME");
    must_refuse(CLUSTER "[node]\nid = 1\ndata_dir = ~/d\n",
                "f:6: [node] data_dir: ~ needs the environment variable HOME, which is not set; "
                "set it, or write the value");
    must_refuse(
        CLUSTER "[node]\nid = 1\ndata_dir = ~root/d\n",
        "f:6: [node] data_dir: ~ with the name of a user is not supported; write the whole path");
    refuse_key("port", "type = \"udp", "[port] type: \"udp has a quote that is not closed");
    refuse_key("port", "type = \xe2\x80\x9cudp",
               "[port] type: \xe2\x80\x9cudp has typographic quotes; use plain ones, or none");
    refuse_key("port", "type =\xc2\xa0udp",
               "the line contains a non-breaking space; replace it by an ordinary one");
}

static void one_file_serves_all_pods(void **state) {
    setenv("POD", "shop-2-db-3", 1);
    setenv("IP", "10.0.0.3", 1);
    accept_text(CLUSTER "[node]\nid = ${POD}\ndata_dir = d\nlisten = $IP:7101\n"
                        "[security]\nsecret = s\nadministrators = $POD\n");
    assert_true(config.node.id == 3 && config.listen == config.endpoint);
    assert_string_equal(config.security.administrators, "$POD");
    assert_false(parse(CLUSTER "[node]\nid = db-3 ; not $POD\ndata_dir = d\n"));
    static const char *const bad[] = {"db-0", "db-4", "db", "db-", "-1", ""};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        setenv("POD", bad[i], 1);
        assert_false(parse(CLUSTER "[node]\nid = \"$POD\"\ndata_dir = d\n"));
        assert_int_equal(errors.count, 1);
    }
}

// Release 0.6.0 replaced nothing in these names.
static void a_key_file_with_a_literal_name_comes_first(void **state) {
    char parent[] = "/tmp/conclave-config.XXXXXX", file[64], literal[64];
    assert_non_null(mkdtemp(parent));
    snprintf(file, sizeof file, "%s/node.ini", parent);
    snprintf(literal, sizeof literal, "%s/$POD", parent);
    FILE *out = fopen(file, "w");
    fputs(MINIMUM "[security]\npre_shared = off\ncredentials = $POD\n", out);
    fclose(out);
    unsetenv("POD");
    assert_false(config_read(&config, file, &errors));
    assert_non_null(strstr(errors.list[0].text, "credentials: $POD needs the environment"));
    setenv("POD", "/keys/db-1", 1);
    assert_true(config_read(&config, file, &errors));
    assert_string_equal(config.security.credentials, "/keys/db-1");
    assert_int_equal(mknod(literal, S_IFREG | 0600, 0), 0);
    assert_true(config_read(&config, file, &errors));
    assert_string_equal(config.security.credentials, literal);
    assert_int_equal(unlink(file) | unlink(literal) | rmdir(parent), 0);
}

// The first release took the comment for a part of the name.
static void data_under_an_odd_name_is_still_found(void **state) {
    char parent[] = "/tmp/conclave-config.XXXXXX", odd[64], file[96];
    assert_non_null(mkdtemp(parent));
    snprintf(odd, sizeof odd, "%s/d3 # it's fast", parent);
    snprintf(file, sizeof file, "%s/hard-state", odd);
    assert_int_equal(mkdir(odd, 0700) | mknod(file, S_IFREG | 0600, 0), 0);
    assert_data_dir(odd, odd);
    assert_int_equal(unlink(file) | rmdir(odd) | rmdir(parent), 0);
}

SUITE(config) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_are_those_documented),
        cmocka_unit_test(only_a_choice_lets_the_secret_count_beside_a_certificate),
        cmocka_unit_test(only_loopback_is_local),
        cmocka_unit_test(beacons_are_addresses_of_different_nodes),
        cmocka_unit_test(a_profile_gives_what_is_not_given),
        cmocka_unit_test(every_key_is_read),
        cmocka_unit_test(lines_that_are_none),
        cmocka_unit_test(names_that_are_none),
        cmocka_unit_test(files_that_are_none),
        cmocka_unit_test(lines_too_long),
        cmocka_unit_test(files_as_people_write_them),
        cmocka_unit_test(what_cannot_be_guessed_is_named),
        cmocka_unit_test(data_under_an_odd_name_is_still_found),
        cmocka_unit_test(one_file_serves_all_pods),
        cmocka_unit_test(a_key_file_with_a_literal_name_comes_first),
        cmocka_unit_test(required_keys),
        cmocka_unit_test(numbers),
        cmocka_unit_test(units),
        cmocka_unit_test(durations_are_those_of_the_command_line),
        cmocka_unit_test(words),
        cmocka_unit_test(nodes),
        cmocka_unit_test(names_and_ipv6),
        cmocka_unit_test(keys_against_each_other),
        cmocka_unit_test(groups_need_room),
        cmocka_unit_test(groups_have_cpus),
        cmocka_unit_test(each_group_has_its_own),
        cmocka_unit_test(a_mistake_is_told_once),
        cmocka_unit_test(all_mistakes_are_told),
        cmocka_unit_test(what_is_printed_reads_back),
        cmocka_unit_test(files_from_disk),
        cmocka_unit_test(limits_are_those_of_the_modules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
