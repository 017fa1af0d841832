// The guard's side of announce.h: it learns which names its own command gives up.
#ifndef CONCLAVE_CLI_RESIGNATION_H
#define CONCLAVE_CLI_RESIGNATION_H

#include "hold.h"

// Until resignation_end(), hold->loop.other becomes readable when an announcement arrives.
void resignation_listen(struct hold *hold);
// Marks the names that descendants of this process have announced. Never blocks.
void resignation_take(struct hold *hold);
void resignation_end(struct hold *hold);

#endif
