// Refuses a start that would lose security or durability by omission. These checks change nothing,
// so `conclaved --check` runs them too. False: `why` names the cause and the step to take.
#ifndef CONCLAVE_START_CHECK_H
#define CONCLAVE_START_CHECK_H

#include "config.h"

#define START_CHECK_BYTES 900u

// An open node needs [security] open = on if other machines can reach it. It must not use the
// directory of a secure node (secure_mark.h).
bool start_check_security(const struct config *config, char why[START_CHECK_BYTES]);
// With durability = disk, the directories of all groups must outlast a restart of the machine.
bool start_check_durability(const struct config *config, char why[START_CHECK_BYTES]);

#endif
