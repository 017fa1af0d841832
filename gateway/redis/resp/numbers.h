// Numbers as text, with exactly the forms that Redis accepts and writes.
#ifndef CONCLAVE_GATEWAY_REDIS_NUMBERS_H
#define CONCLAVE_GATEWAY_REDIS_NUMBERS_H

#include "common/bytes.h"

#define NUMBER_BYTES      32u
#define NUMBER_LONG_BYTES 5120u // the largest long double, without an exponent

// No plus sign, blanks or leading zeros.
bool number_read_integer(struct bytes text, int64_t *number);
// These accept infinity, but neither NaN nor a number that is out of range.
bool number_read_double(struct bytes text, double *number);
bool number_read_long_double(struct bytes text, long double *number);

// The results point into `room`.
struct bytes number_write_integer(int64_t number, char room[NUMBER_BYTES]);
struct bytes number_write_double(double number, char room[NUMBER_BYTES]);
struct bytes number_write_long_double(long double number, char room[NUMBER_LONG_BYTES]);

#endif
