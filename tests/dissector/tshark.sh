#!/usr/bin/env bash
# Runs tshark with the dissector of a build on a capture. The user's own settings and plugins stay out.
#
#   tests/dissector/tshark.sh BUILD FILE [ARGUMENT...]
#   tests/dissector/tshark.sh build node.pcapng -Y 'conclave.op == "acquire"' -T fields -e _ws.col.Info
#
# Exit status 77: the test must be skipped. It fails if tshark writes anything unusual to standard error.
set -uo pipefail
type tshark > /dev/null 2>&1 || { echo "SKIPPED: tshark is missing" >&2 && exit 77; }
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
install -m 644 "$1/protocol/dissector/conclave.lua" "$home" && install -m 644 "$2" "$home/capture" && chmod 755 "$home" || exit 1
# Newer versions load no script of the user if that is root.
as_nobody=(setpriv --reuid 65534 --regid 65534 --clear-groups)
"${as_nobody[@]}" test -r "$home/capture" 2> /dev/null || as_nobody=()
cd "$home" || exit 1 # it looks for IOR.txt in its directory, and complains if it may not
# A client may get a port that Wireshark knows from another protocol, so the magic number must count first.
HOME=$home XDG_CONFIG_HOME=$home "${as_nobody[@]}" tshark -n -o udp.try_heuristic_first:TRUE \
    -X "lua_script:$home/conclave.lua" -r "$home/capture" "${@:3}" 2> "$home/said"
status=$?
if grep -q 'another copy is already loaded' "$home/said"; then
    echo "SKIPPED: an installed dissector hides the one of this build" >&2
    exit 77
fi
! grep -v '^Running as user' "$home/said" >&2 && exit $status
