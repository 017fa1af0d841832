# Where tests/gateway/clients/install keeps the clients. Sourcing this file makes them available as commands.
# shellcheck shell=bash
CACHE=${CONCLAVE_CLIENTS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/conclave/clients}
PATH=$CACHE/bin:$(printf '%s/bin:' "$CACHE"/{kubernetes,helm,consul,vault,postgresql})$PATH
PATH+=$(printf ':%s' /usr/lib/postgresql/*/bin)
