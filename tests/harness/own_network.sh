#!/bin/sh
# own_network.sh COMMAND...: runs a command in a network namespace of its own, which has only loopback, so that its ports
# cannot collide with those of other tests. Where that is not permitted, the command runs in the present namespace.
# OWN_NETWORK is set in both cases, so a script can start itself again through this one.
export OWN_NETWORK=1
if unshare --net ip link set lo up 2> /dev/null; then
    exec unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
elif unshare --map-current-user --keep-caps --net ip link set lo up 2> /dev/null; then
    exec unshare --map-current-user --keep-caps --net \
        sh -c 'ip link set lo up && exec setpriv --inh-caps -all --ambient-caps -all "$@"' sh "$@"
fi
exec "$@"
