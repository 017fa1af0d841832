// Values for the commands of fuzz_machine.c, from its program: next() is one byte of it, some_id()
// a number that a machine may have given out.
#ifndef CONCLAVE_FUZZ_MACHINE_VALUES_H
#define CONCLAVE_FUZZ_MACHINE_VALUES_H

#include <stdbool.h>
#include <string.h>

#include "machine/state/state.h"

static uint64_t some_amount(void) {
    static const uint64_t amounts[] = {
        0,          1,         10,         1000,       60000, WIRE_TTL_MS_MAX, WIRE_WAIT_FOREVER,
        1ull << 63, INT64_MAX, UINT32_MAX, 1ull << 32, 5};
    return amounts[next() % (sizeof amounts / sizeof amounts[0])];
}

// Names just below and above the limits of a record and its pieces. Some are prefixes of others.
#define NAMES 32u
static uint32_t name_number(uint8_t number, uint8_t *out) {
    static const uint8_t lengths[] = {1, 2, 38, 39, 98, 99, 235, 255};
    uint32_t length = lengths[number % 8];
    memset(out, 'x', length);
    out[length - 1] = (uint8_t)("x0\xff-"[number / 8]);
    return length;
}
static uint32_t some_name(uint8_t *out) {
    return name_number(next() % NAMES, out);
}

// Numbers, because counters need them, and bytes with lengths around the size of a piece.
static uint32_t some_value(uint8_t *out, uint32_t room) {
    static const char *const numbers[] = {"0", "-1", "9223372036854775807", "-9223372036854775808"};
    static const uint16_t lengths[] = {0, 1, 59, 60, 61, 120, 500, 1024};
    uint8_t byte = next();
    const char *number = numbers[byte & 3];
    uint32_t length = byte & 0x20 ? (uint32_t)strlen(number) : lengths[byte & 7];
    if (length > room) length = room;
    if (byte & 0x20)
        memcpy(out, number, length);
    else
        memset(out, byte, length);
    return length;
}

static uint32_t wanted_value(uint8_t *out) {
    uint32_t bytes = 0;
    for (uint32_t count = next() % 5u + 1; count > 0; count--) {
        struct wire_wanted one = {.mode = next() % WIRE_MODES};
        uint8_t name[WIRE_NAME_MAX];
        one.count = one.mode == WIRE_MODE_PERMIT ? 2 : 0;
        one.name_length = (uint8_t)some_name(name);
        if (bytes + sizeof one + one.name_length > WIRE_VALUE_MAX) break;
        memcpy(out + bytes, &one, sizeof one);
        memcpy(out + bytes + sizeof one, name, one.name_length);
        bytes += (uint32_t)sizeof one + one.name_length;
    }
    return bytes;
}

// Adds a compare or an action. Returns 0 if it no longer fits.
static uint32_t txn_part(uint8_t *out, uint32_t bytes, bool compares) {
    static const uint16_t ops[] = {WIRE_OP_PUT, WIRE_OP_GET, WIRE_OP_DELETE, WIRE_OP_ADD};
    uint8_t what = next(), name[WIRE_NAME_MAX], value[WIRE_VALUE_MAX];
    uint8_t name_length = (uint8_t)some_name(name);
    uint16_t value_length = 0, op = ops[what % 4];
    bool has_value = compares ? what % WIRE_COMPARES == WIRE_COMPARE_VALUE : op == WIRE_OP_PUT;
    if (has_value) value_length = (uint16_t)some_value(value, WIRE_VALUE_MAX);
    struct wire_compare compare = {.what = what % WIRE_COMPARES,
                                   .relation = what / 8 % WIRE_RELATIONS,
                                   .name_length = name_length,
                                   .value_length = value_length,
                                   .number = compares && !has_value ? some_id() : 0};
    struct wire_action action = {.op = (uint8_t)op,
                                 .mode = op == WIRE_OP_PUT ? what / 4 % WIRE_PUTS : 0,
                                 .name_length = name_length,
                                 .value_length = value_length,
                                 .lease = has_value && what >= 128 ? some_id() : 0,
                                 .amount = op == WIRE_OP_ADD ? some_amount() : 0};
    uint32_t head = compares ? sizeof compare : sizeof action;
    uint32_t whole = (head + name_length + value_length + 7u) & ~7u;
    if (bytes + whole > WIRE_VALUE_MAX) return 0;
    memset(out + bytes, 0, whole);
    memcpy(out + bytes, compares ? (void *)&compare : (void *)&action, head);
    memcpy(out + bytes + head, name, name_length);
    memcpy(out + bytes + head + name_length, value, value_length);
    return whole;
}

static uint32_t txn_value(uint8_t *out) {
    uint8_t counts = next(), compares = counts & 3, thens = counts >> 2 & 7, elses = counts >> 5;
    struct wire_txn txn = {0};
    uint32_t bytes = sizeof txn;
    for (uint32_t i = 0, more; i < (uint32_t)compares + thens + elses; i++, bytes += more) {
        if ((more = txn_part(out, bytes, i < compares)) == 0) break;
        uint8_t *count = i < compares           ? &txn.compares
                         : i < compares + thens ? &txn.thens
                                                : &txn.elses;
        ++*count;
    }
    memcpy(out, &txn, sizeof txn);
    return bytes;
}

#endif
