#!/bin/sh
# Saves a backup, and only then deletes the oldest ones of the same cluster. Those from before a
# restore or from an earlier cluster stay, because they may have what this cluster has lost.
#
#   backup.sh FOLDER KEEP
set -eu
mkdir -p "$1"
cd "$1"
exec 9> .lock # a job that was started by hand can meet a scheduled one
flock 9
rm -f .conclave-part-* # of a job that was killed
new=$(date -u +%Y%m%dT%H%M%SZ).backup
conclave snapshot save "$new"
uid_of() { conclave snapshot inspect "$1" | grep -o ' uid=[^ ]*'; } # FILE
uid=$(uid_of "$new") || { echo "This image cannot tell which cluster a backup is from, so all stay." && exit; }
printf '%s\n' *Z.backup | grep -vxF "$new" | sort -r | tail -n "+$2" | while read -r old; do
    if [ "$(uid_of "$old")" = "$uid" ]; then rm -v "$old"; else echo "$old stays: it is from another cluster."; fi
done
