#!/usr/bin/env bash
# dead_hosts.sh BUILD: runs the cases of TwoMinutes in test_dead_hosts.py side by side, because they mostly wait.
set -u
here=$(dirname "$0") cases=() status=0
for name in 3 5 7 9 byzantine; do
    "$here/../harness/run.sh" "$1" "$here/test_dead_hosts.py" "TwoMinutes.test_$name" &
    cases+=($!)
done
for one in "${cases[@]}"; do wait "$one" || status=1; done
exit $status
