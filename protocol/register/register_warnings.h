// The bits in the field `warnings` of a gateway's entry (register_format.h).
#ifndef CONCLAVE_REGISTER_WARNINGS_H
#define CONCLAVE_REGISTER_WARNINGS_H

#include <assert.h>

enum register_warning {
#define REGISTER_WARNING(symbol, name, kind, sentence) WARNING_##symbol,
#include "register_warnings.def"
#undef REGISTER_WARNING
    REGISTER_WARNINGS
};
static_assert(REGISTER_WARNINGS <= 53, "a metric has all bits");

#endif
