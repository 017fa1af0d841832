#!/usr/bin/env bash
# shellcheck disable=SC2016,SC2048,SC2086,SC2317 # the steps are called by name; their guests expand what is quoted
# Three fresh Debian guests install the package and follow docs/operating/deploying.md. Then things fail, and a lock must survive.
#   rehearsal.sh                 all steps; removes everything that it made
#   rehearsal.sh DIR STEP...     these steps, with the files and guests of DIR, which stay. `stop.sh DIR` ends the guests
# Steps:  image boot install      in this order, once. Later, `boot` starts stopped guests, and `upgrade` installs this checkout
#         udp af_xdp af_packet vfio      each sets the cluster up with that port
#         certificate link reset power replace second_card vlan numa tune used_host      after vfio, in any order
#         no_iommu                after these: it leaves guest 3 without an IOMMU
# Prints "ok STEP" or "not ok STEP" with the reason, and stops at the first failure. CHECKOUT/build must be built.
set -uo pipefail
usual="image boot install udp af_xdp af_packet vfio certificate link reset power replace second_card vlan numa tune used_host upgrade no_iommu"
[ $# != 1 ] || { sed -n '3,10s/^# \{0,1\}//p' "$0"; exit 2; }
checkout=$(realpath "$(dirname "$0")/../..")
dir=${1:-$(mktemp -d "${TMPDIR:-/tmp}/conclave.XXXXXX")} slow=5 token=''
mkdir -p "$dir"
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
# shellcheck source=tests/vm/checks.sh
. "$here/checks.sh"
# shellcheck source=tests/vm/hosts.sh
. "$here/hosts.sh"
if [ $# = 0 ]; then trap '"$here/stop.sh" "$dir"; rm -rf "$dir"' EXIT; else shift; fi
trap 'exit 130' INT TERM
CONCLAVE_ENDPOINTS=$(endpoints 3)
export CONCLAVE_ENDPOINTS CONCLAVE_CREDENTIALS=$dir/cluster/admin/admin.pem
# shellcheck disable=SC1091 # `written` and `token` of earlier calls
[ ! -e "$dir/state" ] || . "$dir/state"

pid_of() { on "$1" 'systemctl show -P MainPID conclave'; }
restart_all() { on_all 'systemctl reset-failed conclave; systemctl restart conclave'; }
# configure LINES, and unconfigure: add lines to the configuration of each node, and take them away again.
configure() { on_all "cp /etc/conclave/node.ini /etc/conclave/before.ini; printf '$1\n' >> /etc/conclave/node.ini" && restart_all; }
unconfigure() { on_all 'mv /etc/conclave/before.ini /etc/conclave/node.ini' && restart_all && back; }

# ---------------------------------------------------------------- setting up

step_image() { "$checkout/scripts/package" --no-lintian "$dir/dist" > /dev/null && "$here/debian_image.sh" "$dir" "$dir"/dist/conclave_*.deb; }
step_boot() {
  local n jobs=()
  for n in 1 2 3; do
    ours "$dir/pid$n" && continue
    boot "$n" & jobs+=($!)
    wait_for 60 ours "$dir/pid$n" # the first one makes the network
  done
  all_succeed "${jobs[@]}"
}
step_install() {
  follow "1 2 3" "Create the keys" || return
  sed -i 's/^history = .*/history = 64KiB/' "$dir"/cluster/node-?/node.ini || return
  tee -a "$dir"/cluster/node-?/node.ini > /dev/null << END || return
# For an emulated processor.
[raft]
election = 4s
log_size = 1MiB
log_entries = 4096
[wal]
segment_size = 2MiB
[limits]
$(printf '%s = 1024\n' sessions leases locks claims keys pieces watches)
[topology]
idle = sleep
END
  follow_all Install "Mount the disk"
}

# Brings the hosts back to where the page lets the reader choose a port. The data stays.
forget_port() {
  local n
  on_all 'systemctl stop conclave; systemctl reset-failed; rm -f /etc/systemd/system/conclave.service.d/*
    ip address flush eth0; ip link set eth0 down xdp off' || return
  for n in 1 2 3; do scp "$dir/cluster/node-$n/node.ini" "host$n:/etc/conclave/" || return; done
  ip -n "$net" neighbour flush all
}
# The first time, a client takes the lock that must survive everything else. Then all nodes stop and start again.
start_twice() {
  follow_all "$@" Start || return
  [ -n "$token" ] || variables='. cluster/admin/env' follow "1 2 3" "Found the cluster" || return
  [ -n "$token" ] || token=$(conclave lock kept --detach --ttl 24h --timeout 1m) || return
  back || return
  on_all 'grep -q "^CapPrm:.0*$" /proc/$(systemctl show -P MainPID conclave)/status' || why "a node has capabilities" || return
  on_all 'systemctl stop conclave && [ $(systemctl show -P Result conclave) = success ]' || why "no clean stop" || return
  on_all 'systemctl start conclave' && back
}
step_udp() { forget_port && on_all 'ip address add 10.66.0.$(sed "s/.*node=//" /proc/cmdline)/24 dev eth0; ip link set eth0 up' && start_twice; }
step_af_xdp() { forget_port && start_twice af_xdp; }
step_af_packet() { forget_port && start_twice af_packet; }
step_vfio() {
  forget_port && start_twice vfio-pci "Pin the stages" || return
  on_all 'for cpu in 0 1 2; do grep -q "^Cpus_allowed_list:.$cpu$" /proc/$(systemctl show -P MainPID conclave)/task/*/status || exit; done' ||
    why "not every stage has its own CPU"
}
# An upgrade restarts no node.
step_upgrade() {
  local n before
  "$checkout/scripts/package" --no-lintian "$dir/dist" > /dev/null || return
  before=$(pid_of 1)
  for n in 1 2 3; do scp "$dir"/dist/conclave_*.deb "host$n:/run/" || return; done
  on_all 'dpkg -i /run/conclave_*.deb > /dev/null && rm /run/conclave_*.deb && systemctl daemon-reload' || return
  [ "$(pid_of 1)" = "$before" ] || why "the package has restarted the node" || return
  on_all 'systemctl reset-failed conclave; systemctl try-restart conclave' && { [ "$before" = 0 ] || back; }
}

# ---------------------------------------------------------------- changes and faults

certificate_end() { conclave counters -e 10.66.0.1:7100 --timeout 15s -w json | jq -e '.nodes[0].counters["security.certificate_end_s"]'; }
certificate_differs() { local now; now=$(certificate_end) && [ "$now" != "$1" ]; }
step_certificate() {
  local pid end
  pid=$(pid_of 1) && end=$(certificate_end) && rm -f "$dir/node.pem" || return
  conclave credentials node 1 --authority "$dir/cluster/authority" --valid 1000d --out "$dir/node.pem" > /dev/null || return
  scp "$dir/node.pem" host1:/etc/conclave/
  wait_for 120 certificate_differs "$end" || why "the node keeps its old certificate" || return
  [ "$(pid_of 1)" = "$pid" ] || why "the node has restarted" || return
  back
}
step_link() {
  local old
  old=$(leader)
  monitor "$old" "set_link card0 off"
  { wait_for 150 other_leads "$old" || why "no new leader"; } && kept
  set -- $?
  monitor "$old" "set_link card0 on"
  back && return "$1"
}
step_reset() { reset_card "$(leader)" && sleep 10 && back; }
# All three lose their power while a client counts. Node 2 has ext4, the others XFS. The nodes must start by themselves.
step_power() {
  local n counter lost=0
  on_all 'printf %4096s y > /var/lib/conclave/canary && sync' || return
  : > "$dir/counted"
  while conclave add count 1 --timeout 20s >> "$dir/counted" 2> /dev/null; do :; done &
  counter=$!
  wait_for 120 awk 'END { exit NR < 20 }' "$dir/counted" || why "the client cannot count" || return
  cut_power 1 2 3 || return
  wait $counter
  step_boot && back || return
  [ "$(conclave get count --timeout 30s)" -ge "$(tail -n 1 "$dir/counted")" ] || why "an acknowledged write is lost" || return
  # A file system may happen to flush just before the cut, but hardly on all guests.
  for n in 1 2 3; do if on $n 'grep -q y /var/lib/conclave/canary'; then lost=$((lost + 1)); fi; done
  echo "  $lost of 3 disks have lost the write that was not flushed"
  [ $lost != 0 ]
}
step_replace() {
  "$here/stop.sh" "$dir" 3
  rm "$dir"/{root,data}3.img
  kept && boot 3 && follow 3 Install "Mount the disk" vfio-pci "Pin the stages" Start && back
}
# The leader loses the link in use, and must still take part.
step_second_card() {
  local old
  on_all "driverctl set-override $second_card vfio-pci && udevadm settle && cp /etc/conclave/node.ini /etc/conclave/before.ini &&
    sed -i 's/^eal = .*/& -a $second_card\ndevice = 0000:00:03.0, $second_card/' /etc/conclave/node.ini" && restart_all && back || return
  old=$(leader)
  for n in 0 1; do # either can be the one in use
    monitor "$old" "set_link card$n off"
    sleep 5
    back
    set -- $?
    monitor "$old" "set_link card$n on"
    [ "$1" = 0 ] || return
  done
  on "$old" 'journalctl -u conclave -n 50 | grep "0000:00:03.0.*down"' || why "the log does not name the link" || return
  unconfigure
}
# The kernel of guest 1 is the client, because this machine's kernel may not know VLANs.
step_vlan() {
  configure '[port]\nvlan = 7' && scp "$CONCLAVE_CREDENTIALS" host1:/run/ || return
  on 1 "ip link set eth0 up && ip link add link eth0 name tagged up type vlan id 7 && ip address add 10.66.0.101/24 dev tagged &&
    conclave check-token kept $token -e $CONCLAVE_ENDPOINTS --credentials /run/admin.pem --timeout 3m
    status=\$?; ip link delete tagged; ip link set eth0 down; exit \$status" || why "no answer in the VLAN" || return
  [ -z "$(leader)" ] || why "the nodes answer outside the VLAN" || return
  unconfigure
}
# The consensus stage runs on the second NUMA node.
step_numa() {
  on_all 'cd /proc/$(systemctl show -P MainPID conclave) && grep -qE "(prefer|bind)[^ ]*:1 .* N1=" numa_maps' ||
    why "no memory is placed on the node of its thread" || return
  on_all 'grep -q "^VmLck:.*[1-9]" /proc/$(systemctl show -P MainPID conclave)/status' || why "no memory is locked"
}
step_tune() {
  local tune='conclave tune --config /etc/conclave/node.ini' settings='sysctl vm.nr_hugepages; cat /proc/irq/*/smp_affinity' before
  on 1 'systemctl stop conclave && rm -rf /run/conclave-tune && sysctl -q vm.nr_hugepages=0' && before=$(on 1 "$settings") || return
  on 1 "$tune --apply" > "$dir/tune.log" # under emulation, some findings remain
  [ "$(on 1 "$settings")" != "$before" ] || { cat "$dir/tune.log"; why "--apply has changed nothing"; return; }
  on 1 'systemctl start conclave' && back && on 1 "systemctl stop conclave && conclave tune --undo" || return
  [ "$(on 1 "$settings")" = "$before" ] || why "--undo has left changes" || return
  on 1 'systemctl start conclave' && back
}
# The page leaves alone what a host already has: a larger pool of hugepages, a file system, and the files of a node.
step_used_host() {
  local state='cat /proc/sys/vm/nr_hugepages /etc/fstab; blkid -p /dev/nvme3n1; md5sum /etc/conclave/*' before
  on 1 'sysctl -q vm.nr_hugepages=150 && mkfs.ext4 -q -F /dev/nvme3n1' && before=$(on 1 "$state") || return
  variables='disk=/dev/nvme3n1 file_system=ext4' follow 1 "Mount the disk" > /dev/null
  [ "$(on 1 "$state")" = "$before" ] || why "the page has formatted a disk in use" || return
  before=$(on 1 "$state" | grep -v nvme3n1) # scp overwrites that disk
  follow 1 Install > /dev/null
  on 1 'systemctl restart conclave' && back || return
  [ "$(on 1 "$state" | grep -v nvme3n1)" = "$before" ] || why "the page has changed the hugepages or the node's files"
}
# A new host 3 has no IOMMU. Without its drop-in, the node cannot start, and `conclave tune` must know that.
step_no_iommu() {
  local drop_in=/etc/systemd/system/conclave.service.d/vfio-noiommu.conf module
  module=$("$here/unsafe_vfio.sh") || return
  "$here/stop.sh" "$dir" 3
  rm "$dir"/{root,data}3.img
  IOMMU=off boot 3 && scp "$module" host3:/run/ || return
  on 3 'old=$(modinfo -n vfio) && rm $old && cp /run/vfio.ko ${old%/*} && { [ -e $old ] || depmod; }' || return
  follow 3 Install "Mount the disk" "Without an IOMMU" vfio-pci Start && back || return
  on 3 'ls /dev/vfio/noiommu-* > /dev/null' || why "guest 3 has an IOMMU" || return
  on 3 "systemctl stop conclave && mv $drop_in /run/ && systemctl daemon-reload" || return
  ! on 3 'systemctl start conclave' > /dev/null || why "the drop-in is not needed" || return
  on 3 'conclave tune --config /etc/conclave/node.ini | grep -q "^broken *net.iommu"' || why "tune finds nothing" || return
  on 3 "mv /run/${drop_in##*/} $drop_in && systemctl daemon-reload && systemctl restart conclave" && back
}

for step in ${*:-$usual}; do
  began=$SECONDS result=ok
  "step_$step" || result="not ok"
  echo "written=$written token=$token" > "$dir/state"
  echo "$result $step ($((SECONDS - began)) s)"
  [ "$result" != ok ] || continue
  for n in 1 2 3; do ! ours "$dir/pid$n" || guest $n 'journalctl -u conclave -u conclave-keys -n 15 -o cat' | sed "s/^/  guest $n: /"; done
  exit 1
done
