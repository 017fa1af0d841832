// Tells what a restore or recovery takes back. See loss.h.
#include <time.h>

#include "clocks.h"
#include "loss.h"

static void tell_revocation(const char *where, const struct wire_revocation *one) {
    char *name = output_shown(one->name, one->name_length), text[STORED_TIME_BYTES];
    if (one->fingerprint != 0)
        output_error("warning", "Still revoked%s: '%s' with the fingerprint %016" PRIx64 ".", where,
                     name, one->fingerprint);
    else if (one->name_length > 0)
        output_error("warning", "Still revoked%s: '%s' before %s.", where, name,
                     date_text(one->before_s, text));
    else
        output_error("warning", "Still revoked%s: all names before %s.", where,
                     date_text(one->before_s, text));
    free(name);
}

static void tell_revocations(const struct recovery_group *group, const char *where) {
    if (group->revocations == 0) output_error("warning", "Nothing is revoked%s.", where);
    for (uint32_t i = 0; i < group->revocations && i < RECOVERY_REVOCATIONS_SHOWN; i++)
        tell_revocation(where, &group->revocation[i]);
    if (group->revocations > RECOVERY_REVOCATIONS_SHOWN)
        output_error("warning",
                     "Still revoked%s: %u more. 'conclave identity revocations' lists all.", where,
                     group->revocations - RECOVERY_REVOCATIONS_SHOWN);
}

void undone_list_revocations(const struct loss *loss) {
    char where[24] = "";
    output_error("warning",
                 "Later revocations are undone, and so are later changes of roles and identities. "
                 "Repeat them: the lines with 'audit:' in the old nodes' logs name them.");
    for (uint32_t i = 0; i < loss->group_count; i++) {
        if (loss->group_count > 1) (void)snprintf(where, sizeof where, " in group %u", i);
        tell_revocations(&loss->groups[i], where);
    }
}

static void tell_all_revoked(uint64_t revoked_s) {
    char limit[STORED_TIME_BYTES];
    output_error(
        "warning",
        "All credentials from before %s are revoked, also those of administrators. Make new "
        "ones with 'conclave credentials new NAME', first for an administrator. For the "
        "directories of gateways, use 'conclave credentials renew'. Then repeat later changes of "
        "roles and identities.",
        date_text(wire_limit_at(revoked_s), limit));
    for (uint64_t now_s;
         (now_s = (uint64_t)time(NULL)) >= revoked_s && now_s < wire_limit_at(revoked_s);)
        (void)usleep(10000);
}

static void tell_tokens_ahead(uint64_t first) {
    uint64_t date_ns = clock_read_ns(CLOCK_REALTIME), ahead_s = number_ahead_s(first, date_ns);
    char until[STORED_TIME_BYTES];
    if (ahead_s == 0) return;
    output_error("warning",
                 "The new tokens are ahead of this machine's clock. Until %s, another restore or "
                 "recovery needs --above %" PRIu64 ".",
                 stored_time_text((int64_t)(date_ns / SECOND_NS + ahead_s + 1), until), first);
}

void undone_tell(const struct loss *loss, const struct recovery_plan *plan) {
    char when[STORED_TIME_BYTES], delay[DURATION_BYTES];
    output_error("warning",
                 "Versions, counters and decisions are back at %s. A version or an id can be given "
                 "out again, and a later decision can be made again with another value. Before "
                 "clients return, raise each counter above the values in use. Revisions and tokens "
                 "do not go back.",
                 loss->written_s > 0 ? date_text((uint64_t)loss->written_s, when)
                                     : "an earlier time");
    output_error("note", "'conclave snapshot save' will not replace a backup of the old cluster: "
                         "move the file of your backup job away.");
    if (plan->closed_ms != 0)
        output_error("note",
                     "The new cluster grants no lock for %s. When all old holders have stopped, "
                     "'conclave cluster open-locks' ends that early.",
                     duration_text(plan->closed_ms, delay));
    tell_tokens_ahead(plan->first);
    if (plan->revoked_s != 0) tell_all_revoked(plan->revoked_s);
}
