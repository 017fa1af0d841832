// `lying_conclaved` is conclaved with these files. It tells the lies that $LIES names, such as "replies,forge", from its
// first commit on. $LIES_PERCENT says how often (default 100).
#include <stdlib.h>

#include "liar.h"

struct liar *liar_of(const struct core *core) {
    static struct liar liar;
    if (liar.percent == 0) {
        const char *lies = getenv("LIES"), *percent = getenv("LIES_PERCENT");
        liar.percent = percent != NULL ? (uint32_t)strtoul(percent, NULL, 10) : 100;
        liar.random = core->options.seed;
        for (uint32_t lie = 0; lies != NULL && lie < LIES; lie++)
            liar.lies |= (uint32_t)(strstr(lies, lie_names[lie]) != NULL) << lie;
    }
    return bft_commit(core->replica.bft) > 0 ? &liar : NULL;
}
