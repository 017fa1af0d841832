// Tags: one block that is allocated far behind the end of a file. It has no content, so no backup has it.
// A tag stays when the file is written or its metadata changes, and goes when the file is truncated, even
// to its own size.
#ifndef CONCLAVE_DISK_TAG_H
#define CONCLAVE_DISK_TAG_H

#include <stdbool.h>
#include <stdint.h>

#define DISK_TAG_PLACES 65536u // a tag is at a place from 1 to this

// Adds a tag, and makes it durable. False: the file system can't do that, or is full.
bool disk_tag_add(int fd, uint32_t place);
bool disk_tag_is_at(int fd, uint32_t place);

#endif
