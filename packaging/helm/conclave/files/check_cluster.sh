#!/bin/sh
# Refuses an upgrade that would harm the running cluster.
#
#   check_cluster.sh CLUSTER-ID LEAVING-IDS FIRST-TO-STOP
#
# FIRST-TO-STOP is empty if the upgrade must go on whatever the nodes' health is.
cluster=$1 leaving=$2 first=$3

refuse() {
    echo "Nothing was changed. $*"
    exit 1
}

running=$(conclave status 2> /dev/null | sed -n 's/.* cluster=\(0x[0-9a-f]*\).*/\1/p')
if [ -n "$running" ] && ! echo "$running" | grep -qx "$(printf 0x%016x "$cluster")"; then
    refuse "The nodes belong to another cluster than $cluster, and its id can never change. Correct clusterId."
fi

for id in $leaving; do
    if conclave member list 2> /dev/null | grep -q "^$id "; then
        refuse "Node $id would lose its pod, but is still a member. Run 'conclave member remove $id' first."
    fi
done

[ -n "$first" ] || exit 0
conclave member ok-to-stop "$first" --wait 10s
case $? in
0 | 10) exit 0 ;; # 10: this node is no member
8) refuse "The nodes refuse the administrator's credentials. If this upgrade repairs that, add --no-hooks." ;;
esac
refuse "The rollout would begin with node $first, which must not stop now. Repair the other nodes first." \
    "If this upgrade is the repair, add --set nodes.updateStrategy=OnDelete, and delete their pods."
