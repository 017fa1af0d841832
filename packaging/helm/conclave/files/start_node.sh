#!/bin/sh
# Starts the node. Unless BOOTSTRAP is "on", it gets the file that forbids it to found a new cluster.
# That variable comes from a ConfigMap, so a change restarts no pod, and counts from the next start on.
set -eu
file=founded.ini
[ "${BOOTSTRAP:-}" != on ] || file=node.ini
exec conclaved --config /etc/conclave/settings/$file
