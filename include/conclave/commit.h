// For programs that include this header. Its declarations are in keys.h and compat.h.
#ifndef CONCLAVE_COMMIT_H
#define CONCLAVE_COMMIT_H

#include "../conclave.h"

#endif
