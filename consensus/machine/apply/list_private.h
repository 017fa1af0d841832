// What the files of lists (lists.h) share.
//
//   list.c       answers LIST and READ_LIST
//   list_copy.c  writes the records of one revision into a list's stream, while the state changes
//   list_room.c  the table of lists, and the memory of their streams
//
// In the Byzantine mode, reads are in the log, and the answers of all nodes must be equal. So a
// stream depends only on the entries and reads since its beginning.
#ifndef CONCLAVE_MACHINE_LIST_PRIVATE_H
#define CONCLAVE_MACHINE_LIST_PRIVATE_H

#include "machine/apply/apply.h"

#define EACH_LIST(m, list)                                                                         \
    for (struct open_list *list = (m)->lists.all; list < (m)->lists.all + (m)->lists.high; list++) \
        if (list->id != 0)

static inline enum machine_table list_table_of(const struct open_list *list) {
    if (wire_listing_has_keys(list->listing)) return TABLE_KEY;
    return list->listing == WIRE_LISTING_LEASES ? TABLE_LEASE : TABLE_CLAIM;
}

// ---- list_copy.c
// Begins the list at the present revision, with an empty stream.
void list_begin(struct machine *m, struct open_list *list, const struct wire_request *request,
                uint64_t time_ns);
// Adds records until the stream has `length` bytes or is complete, but does a limited amount of
// work. False: the list has ended for lack of memory.
bool list_copy(struct machine *m, struct open_list *list, uint64_t length);
bool list_is_outdated(const struct machine *m, const struct open_list *list, uint64_t time_ns);

// ---- list_room.c
struct open_list *list_find(struct machine *m, uint64_t id, uint32_t stamp); // NULL: it is gone
// A free place for a list of this stamp, for which another list may end. NULL: all are in use.
struct open_list *list_find_place(struct machine *m, uint32_t stamp, uint64_t time_ns);
void list_stop_copying(struct machine *m, struct open_list *list);
void list_end(struct machine *m, struct open_list *list);
// Makes room to append so many bytes, for which other lists may end. False: this one has.
bool list_reserve(struct machine *m, struct open_list *list, uint32_t bytes);
void list_append(struct machine *m, struct open_list *list, const void *bytes, uint32_t length);
void list_free_before(struct machine *m, struct open_list *list, uint32_t part);
// Copies what the stream has of a part that is not freed, and returns its length.
uint32_t list_read_part(const struct machine *m, const struct open_list *list, uint32_t part,
                        void *out);

#endif
