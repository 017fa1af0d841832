# Where tests/clients/install keeps the clients. Sourcing this file makes them available as commands.
# shellcheck shell=bash
CACHE=${CONCLAVE_CLIENTS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/conclave/clients}
PATH=$CACHE/bin:$CACHE/kubernetes/bin:$CACHE/helm/bin:$CACHE/postgresql/bin:$PATH$(printf ':%s' /usr/lib/postgresql/*/bin)
