#!/usr/bin/env bash
# Changes how the data disk of guest N behaves, while its node runs.
#   disk.sh DIR N good | dead | readonly | slow MS      dead: every access fails; readonly: every write does
set -euo pipefail
dir=$1 n=$2 how=$3
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
case $how in
  good) table="linear /dev/nvme1n1 0" module=dm_mod ;;
  dead) table=error module=dm_mod ;;
  readonly) table="flakey /dev/nvme1n1 0 0 3600 1 error_writes" module=dm_flakey ;;
  slow) table="delay /dev/nvme1n1 0 $4" module=dm_delay ;;
  *) sed -n '2,3s/^# \{0,1\}//p' "$0"; exit 2 ;;
esac
guest "$n" "modprobe $module
dmsetup suspend --noflush --nolockfs --noudevsync data
dmsetup load data --table \"0 \$(blockdev --getsz /dev/nvme1n1) $table\"
dmsetup resume --noudevsync data"
