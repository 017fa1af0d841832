#!/usr/bin/env bash
# The chart's scripts do not take refused credentials for a yes, and delete no backup of another cluster.
# A stub stands in for `conclave`.
set -eu
files=$(dirname "$0")/../../../packaging/helm/conclave/files
stubs=$(mktemp -d)
trap 'rm -r "$stubs"' EXIT
export PATH=$stubs:$PATH POD_NAME=node-1
unset CONCLAVE_CREDENTIALS
ln -s /bin/false "$stubs/getent"

check() { # STATUS-OF-CONCLAVE EXPECTED-STATUS EXPECTED-TEXT SCRIPT ARGUMENT...
    local status=0 said
    printf '#!/bin/sh\nexit %s\n' "$1" > "$stubs/conclave"
    chmod +x "$stubs/conclave"
    said=$(timeout 20 sh "$files/$4" "${@:5}") || status=$?
    [[ $status == "$2" && $said == *"$3"* ]] && return
    echo "After status $1, $4 has ended with status $status: $said"
    exit 1
}
check 0 0 "" before_stop.sh 600 1 db default cluster.local
check 8 1 "" before_stop.sh 600 1 db default cluster.local
check 0 0 "" check_cluster.sh 1 "" 3
check 8 1 "refuse the administrator's credentials" check_cluster.sh 1 "" 3

cat > "$stubs/conclave" << 'END'
#!/bin/sh
if [ "$2" = save ]; then echo ' uid=2' > "$3"; else cat "$3"; fi
END
mkdir "$stubs/backups"
for backup in 1:1 2:2 3:2; do echo " uid=${backup#*:}" > "$stubs/backups/0${backup%:*}Z.backup"; done
sh "$files/backup.sh" "$stubs/backups" 2
[ "$(cd "$stubs/backups" && echo 0*)" = '01Z.backup 03Z.backup' ]
