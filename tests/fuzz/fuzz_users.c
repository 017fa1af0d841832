// What a gateway parses for its users: the input is a password, and also the cluster's description of a role and
// of an identity.
#include <glib.h>

#include "etcd/auth_rules.h"
#include "fuzz.h"
#include "users/password.h"

static void read_as_password(struct bytes input) {
    g_autofree char *text = g_strndup((const char *)input.data, input.length);
    struct password password, again;
    if (text == NULL || !password_read(text, &password)) return;
    g_autofree char *token = password_token(text);
    MUST(password_name(&password).length <= WIRE_IDENTITY_MAX);
    MUST(password_read(token, &again) && again.length == password.length &&
         memcmp(again.bytes, password.bytes, again.length) == 0);
}

static void read_as_principal(enum wire_access kind, struct bytes input) {
    struct auth_principal principal = {kind};
    if (!principal_read(&principal, input)) return;
    const struct auth_principal old = principal;
    for (const struct wire_rule *rule = NULL; (rule = rules_next(&old, rule)) != NULL;) {
        (void)rules_remove(&principal, rule_text(rule));
        MUST(!rules_remove(&principal, rule_text(rule)) && principal.length <= old.length);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    read_as_password((struct bytes){data, size});
    read_as_principal(WIRE_ACCESS_ROLE, (struct bytes){data, size});
    read_as_principal(WIRE_ACCESS_IDENTITY, (struct bytes){data, size});
    return 0;
}
