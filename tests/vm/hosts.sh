# Guests as the hosts of docs/operating/deploying.md; sourced after common.sh and checks.sh.
# Each has three CPUs on two NUMA nodes, two e1000e cards for vfio-pci, and a virtio card for its kernel.
# shellcheck shell=bash disable=SC2154,SC2034 # the page uses the variables
second_card=0000:00:09.0

all_succeed() { # JOB...: waits for each of them
  local job result=0
  for job; do wait "$job" || result=1; done
  return $result
}
# on N COMMAND
on() { guest "$1" "$2" 900; }
# on_all COMMAND: side by side.
on_all() {
  local n jobs=()
  for n in 1 2 3; do on "$n" "$1" & jobs+=($!); done
  all_succeed "${jobs[@]}"
}

# boot N: starts a guest with the disks that it has, or with fresh ones.
boot() {
  local n=$1 tap
  [ -e "$dir/root$n.img" ] || { cp --sparse=always "$dir/root.img" "$dir/root$n.img" && truncate -s 512M "$dir/data$n.img"; } || return
  cp --sparse=always "$dir/data$n.img" "$dir/flushed$n.img"
  rm -f "$dir/log$n.img"
  truncate -s 8G "$dir/log$n.img"
  truncate -s 64M "$dir/post$n.img"
  ROOT=$dir/root$n.img INIT=/sbin/init BOOT_SECONDS=900 CPUS=3 MEMORY=1536 HUGEPAGES=0 "$here/start.sh" "$dir" "$n" e1000e \
    -object memory-backend-ram,id=near,size=768M -numa node,memdev=near,cpus=0 \
    -object memory-backend-ram,id=far,size=768M -numa node,memdev=far,cpus=1-2 -smp sockets=3 \
    -drive "file=$dir/log$n.img,if=none,id=log,format=raw,cache=unsafe" -device nvme,drive=log,serial=log,addr=7 \
    -drive "file=$dir/post$n.img,if=none,id=post,format=raw" -device nvme,drive=post,serial=post,addr=8 \
    -netdev "tap,id=net1,ifname=second$n,script=no,downscript=no" -device "e1000e,netdev=net1,id=card1,mac=52:54:00:66:01:0$n,addr=9" \
    -netdev "tap,id=net2,ifname=kernel$n,script=no,downscript=no" \
    -device "virtio-net-pci,netdev=net2,mac=52:54:00:66:02:0$n,addr=a,guest_csum=off,guest_tso4=off,guest_tso6=off,guest_ecn=off,guest_ufo=off" || return
  for tap in "second$n" "kernel$n"; do ip -n "$net" link set "$tap" master br0 up; done
  on "$n" 'until systemctl is-active -q basic.target; do sleep 2; done'
}

# The next two stand in for the real programs. Files travel on a disk, because the shell's port is slow.
ssh() { on "${1#host}" "echo '$(base64)' | base64 -d | (${*:2})"; }
scp() {
  local target=${*: -1} n file files=()
  n=${target%%:*} n=${n#host}
  for file in "${@:1:$#-1}"; do files+=(-C "$(realpath "$(dirname "$file")")" "${file##*/}"); done
  tar -c "${files[@]}" > "$dir/post$n.tar"
  dd if="$dir/post$n.tar" of="$dir/post$n.img" conv=notrunc status=none
  on "$n" "dd if=/dev/nvme3n1 iflag=direct bs=64K count=$(($(stat -c %s "$dir/post$n.tar") / 65536 + 1)) status=none | tar -xm -C ${target#*:}"
}

# commands_below HEADING: those of the page or of dpdk.md, up to the next heading.
commands_below() {
  awk -v heading="$1" '/^#+ / && !code { here = substr($0, index($0, " ") + 1) == heading }
    /^```/ { code = $0 == "```sh"; next } here && code' \
    "$checkout/docs/operating/deploying.md" "$checkout/docs/operating/dpdk.md" | sed 's/10\.0\.0\./10.66.0./g'
}

# follow N HEADING...: runs these sections of the page for one host. Only the variables at its top get other values,
# and `variables` can set more. A line of the page that reports a failure with `|| echo` fails the step.
# The commands run in a shell of their own, because `set -e` has no effect in a function whose status is tested.
follow() {
  local heading file=$dir/commands${1// /}
  {
    commands_below Deploying
    commands_below 'Deploying with DPDK'
    echo "ids='$1' disk=/dev/mapper/data card=0000:00:03.0 interface=eth0 port_cpu=0 consensus_cpu=1 wal_cpu=2"
    [ "$1" != 2 ] || echo file_system=ext4
    echo "${variables:-}"
    for heading in "${@:2}"; do commands_below "$heading" | sed 's/|| \(echo ".*"\)$/|| { \1; false; }/' | grep . || echo "echo 'no commands below $heading'; false"; done
  } > "$file"
  (cd "$dir" && timeout 1500 bash -ec "$(declare -p here dir net checkout slow; declare -f in_net guest on ssh scp conclave); . $file") \
    < /dev/null > "$file.log" 2>&1 || { tail -n 15 "$file.log"; why "host $1 cannot follow: ${*:2}"; }
}
follow_all() {
  local n jobs=()
  for n in 1 2 3; do follow "$n" "$@" & jobs+=($!); done
  all_succeed "${jobs[@]}"
}

# cut_power N...: the guests stop at once, and their data disks lose all writes that were not flushed.
# To show that, each first overwrites the file `canary` without a flush.
cut_power() {
  local n jobs=()
  for n; do
    on "$n" 'kill -STOP $(systemctl show -P MainPID conclave)
      dd if=/dev/zero of=/var/lib/conclave/canary bs=4K count=1 oflag=direct conv=notrunc status=none && dmsetup message data 0 mark cut' &
    jobs+=($!)
  done
  wait "${jobs[@]}"
  for n; do
    wait_for 300 "$here/replay.py" "$dir/log$n.img" cut || { why "the log of guest $n has no mark"; return; }
    "$here/stop.sh" "$dir" "$n"
    "$here/replay.py" "$dir/log$n.img" cut "$dir/flushed$n.img" && mv "$dir/flushed$n.img" "$dir/data$n.img" || return
  done
}
