// conclave wal inspect: lists the batches or the entries in one file of a node's log.
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "command_pack.h"
#include "offline.h"
#include "operations.h"
#include "store.h"
#include "stored.h"

#define SEGMENT_BYTES_MAX (1 << 30) // [wal] segment_size

struct segment {
    uint8_t *bytes;
    size_t length;
};

// The file is copied, because a running node may write to it between a check and a use.
static enum exit_status read_segment(const char *path, struct segment *segment) {
    struct stat info;
    if (stat(path, &info) == 0 && (!S_ISREG(info.st_mode) || info.st_size > SEGMENT_BYTES_MAX))
        return stored_failed(
            path, "", RECOVERY_ABSENT,
            "is not a file of the log, such as wal-00.seg. For a directory, use conclave doctor");
    FILE *file = fopen(path, "re");
    if (!file)
        return stored_failed(path, "cannot be read: ",
                             errno == ENOENT ? RECOVERY_ABSENT : RECOVERY_FAILED, strerror(errno));
    segment->bytes = allocated(malloc((size_t)info.st_size + 1));
    segment->length = fread(segment->bytes, 1, (size_t)info.st_size, file);
    enum exit_status status =
        ferror(file) ? stored_failed(path, "cannot be read: ", RECOVERY_FAILED, strerror(errno))
                     : EXIT_DONE;
    (void)fclose(file);
    return status;
}

// ---------------------------------------------------------------- entries

static void print_line(uint64_t index, const struct raft_entry *entry) {
    static const struct column columns[] = {{"index", "INDEX", COLUMN_NUMBER, true},
                                            {"term", "TERM", COLUMN_NUMBER, false},
                                            {"operation", "OPERATION", COLUMN_TEXT, false},
                                            {"name", "NAME", COLUMN_BYTES, false},
                                            {"session", "SESSION", COLUMN_NUMBER, false},
                                            {"bytes", "BYTES", COLUMN_NUMBER, false},
                                            {NULL, NULL, COLUMN_TEXT, false}};
    enum { INDEX, TERM, OPERATION, NAME, SESSION, BYTES };
    const struct wire_request *request = entry->data;
    bool command = entry->type == RAFT_ENTRY_COMMAND;
    bool known = command && wire_request_check(request, entry->length, true) == WIRE_OK;
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_number(&cells[INDEX], index);
    cell_number(&cells[TERM], entry->term);
    cell_text(&cells[OPERATION], known ? wire_operation_name(request->op)
                                 : entry->type == RAFT_ENTRY_MEMBERS ? "members"
                                 : entry->type == RAFT_ENTRY_NOOP    ? "new_leader"
                                                                     : "unknown");
    if (known && request->name_length) cell_bytes(&cells[NAME], request + 1, request->name_length);
    if (known && request->session) cell_number(&cells[SESSION], request->session);
    cell_number(&cells[BYTES], entry->length);
    cli_print_lines(&records);
}

static bool print_entry(void *context, uint64_t index, const struct raft_entry *entry) {
    struct wire_pack pack;
    if (entry->type != RAFT_ENTRY_PACK || !wire_pack_read(&pack, entry->data, entry->length)) {
        print_line(index, entry);
        return true;
    }
    for (uint32_t i = 0; i < pack.count; i++)
        print_line(index, &(struct raft_entry){.term = entry->term,
                                               .data = pack.commands[i],
                                               .length = pack.commands[i]->head.length,
                                               .type = RAFT_ENTRY_COMMAND});
    return true;
}

// ---------------------------------------------------------------- runs of batches

static const struct column columns[] = {{"state", "STATE", COLUMN_TEXT, true},
                                        {"offset", "OFFSET", COLUMN_NUMBER, false},
                                        {"bytes", "BYTES", COLUMN_NUMBER, false},
                                        {"batches", "BATCHES", COLUMN_NUMBER, false},
                                        {"first_index", "FIRST", COLUMN_NUMBER, false},
                                        {"last_index", "LAST", COLUMN_NUMBER, false},
                                        {"node", "NODE", COLUMN_NUMBER, false},
                                        {"cluster", NULL, COLUMN_HEX, false},
                                        {NULL, NULL, COLUMN_TEXT, false}};
enum { STATE, OFFSET, BYTES, BATCHES, FIRST_INDEX, LAST_INDEX, NODE, CLUSTER };

static struct cell *add_run(struct records *records, const char *state, uint64_t offset,
                            uint64_t bytes) {
    struct cell *cells = records_add(records);
    cell_text(&cells[STATE], state);
    cell_number(&cells[OFFSET], offset);
    cell_number(&cells[BYTES], bytes);
    return cells;
}

// A file is used again and again. So batches with lower numbers follow the newest one, after the rest
// of an overwritten batch. Returns whether a batch is missing between newer ones.
static bool find_runs(const struct segment *segment, bool entries, struct records *records) {
    struct store_batch batch = {0}, last = {0};
    struct cell *run = NULL;
    uint64_t newest = 0;
    bool damaged = false;
    while (store_next_batch(segment->bytes, segment->length, &batch)) {
        uint64_t end = last.offset + last.bytes;
        if (!batch.intact) continue;
        bool current = batch.sequence > newest, lacks = current && batch.offset > end;
        if (lacks) add_run(records, "damaged", end, batch.offset - end)[STATE].colour = COLOUR_BAD;
        if (!run || batch.offset > end || batch.sequence != last.sequence + 1) {
            run = add_run(records, current ? "intact" : "old", batch.offset, 0);
            cell_number(&run[FIRST_INDEX], batch.first_index + batch.reset);
            cell_number(&run[NODE], batch.node);
            cell_number(&run[CLUSTER], batch.cluster);
        }
        cell_number(&run[BYTES], run[BYTES].number + batch.bytes);
        cell_number(&run[BATCHES], run[BATCHES].number + 1);
        cell_number(&run[LAST_INDEX], batch.first_index + batch.entries - !batch.reset);
        if (entries && current) store_batch_entries(segment->bytes, &batch, print_entry, NULL);
        if (current) newest = batch.sequence;
        damaged |= lacks;
        last = batch;
    }
    return damaged;
}

static enum exit_status describe_segment(const char *path, const struct segment *segment,
                                         bool entries) {
    struct records records;
    records_begin(&records, columns);
    bool damaged = find_runs(segment, entries, &records), empty = records.count == 0;
    if (entries || empty)
        records_end(&records);
    else
        cli_print(&records, json_object(), "runs");
    if (empty)
        return stored_failed(path, "", RECOVERY_NOTHING,
                             "has no entries: it is unused so far, or is not a file of the log");
    if (!damaged) return EXIT_DONE;
    return stored_failed(
        path, "", RECOVERY_DAMAGED,
        "is damaged. Run conclave doctor on its directory to see whether the node needs this part");
}

int wal_inspect_main(struct cli *cli, struct args *args) {
    struct segment segment = {0};
    struct words words;
    bool entries = false;
    int ends = cli_read(cli, args, &entries, &words);
    if (ends >= 0) return ends;
    enum exit_status status = read_segment(words.word[0], &segment);
    if (status == EXIT_DONE) status = describe_segment(words.word[0], &segment, entries);
    free(segment.bytes);
    return (int)status;
}
