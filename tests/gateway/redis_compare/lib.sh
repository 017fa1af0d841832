# Functions for the comparisons with a real Redis; sourced by each of them.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../clients/lib.sh"

export PYTHONDONTWRITEBYTECODE=1

# Answers --help, and skips the test if it cannot run here.
compare_begin() { # the script's arguments
    case " $* " in
    *' -h '* | *' --help '*) usage && exit 0 ;;
    esac
    [ -x "${1:-}/gateway/program/conclave-gateway" ] || die "the first argument must be a build with the gateway; see --help"
    needs_root "ports that no other server has"
    needs_programs redis-check-rdb redis-cli
}

# redis-check-rdb is the same program as the server, and acts according to its name.
redis_link() { ln -s "$(command -v redis-check-rdb)" "$CLUSTER_DIR/redis-server"; }
