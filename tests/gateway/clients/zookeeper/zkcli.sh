#!/usr/bin/env bash
# ZooKeeper's own shell, and with it the Java client.
#
#   zkcli.sh BUILD
. "$(dirname "$0")/lib.sh"

OPTIONS=() SERVER=$(gateway_address 1)

# Runs the commands on its input, and leaves out the greeting.
cli() {
    "${JAVA[@]}" -Dorg.slf4j.simpleLogger.defaultLogLevel=off "${OPTIONS[@]}" -cp "$CACHE/zookeeper/*" \
        org.apache.zookeeper.ZooKeeperMain -server "$SERVER" -waitforconnection -timeout 40000 2>&1 |
        grep --line-buffered -vE '^(Connecting to|Welcome|JLine|WATCHER::|$)|type:None'
}
run() { printf '%s\n' "$@" quit | cli; } # COMMAND...

# Runs lines of the form COMMAND => PATTERN in one session. The pattern is for the command's output, as for `must_match`.
session() {
    local line commands=() patterns=()
    while read -r line; do
        commands+=("${line%% => *}")
        [[ $line != *' => '* ]] || patterns+=("${line#* => }")
    done
    must_match "${patterns[*]}" run "${commands[@]}"
}

check_nodes() {
    local zxid='0x[0-9a-f]+' time='[A-Za-z0-9: +-]+'
    local changes="cZxid = $zxid ctime = $time mZxid = $zxid mtime = $time pZxid = $zxid"
    session << END
ls / => \[zookeeper\]
create /app one => Created /app
create /app two => Node already exists: /app
create /missing/child => Node does not exist: /missing/child
set -v 0 /app three
set -v 0 /app four => version No is not valid : /app
get /app => three
create -s /app/job- => Created /app/job-0000000000
create -s -e /app/job- => Created /app/job-0000000001
create /app/job-0000000001/child => Ephemerals cannot have children: /app/job-0000000001/child
get /app/job-0000000000 => null
stat /app => $changes cversion = 2 dataVersion = 1 aclVersion = 0 ephemeralOwner = 0x0 dataLength = 5 numChildren = 2
getEphemerals /app => \[/app/job-0000000001\]
ls -R /app => /app /app/job-0000000000 /app/job-0000000001
delete /app => Node not empty: /app
sync /app => Sync is OK
create -c /box => Created /box
create -t 1000 /brief => KeeperErrorCode = Unimplemented for /brief
END
    must_match '\[job-0000000000\]' run 'ls /app'
    uses_zookeeper || must_match three conclave get zookeeper/app
}

# It sends 1,000 deletions in one multi.
check_deleteall() {
    { echo 'create /tree' && seq -f 'create /tree/%g data' 2500 && echo quit; } | cli > "$CLUSTER_DIR/created"
    session << 'END'
create /tree/1/leaf => Created /tree/1/leaf
getAllChildrenNumber /tree => 2501
deleteall /tree
ls /tree => Node does not exist: /tree
END
}

check_watches() {
    local input event='WatchedEvent state:SyncConnected type:Node' zxid='zxid: -?[0-9]+' seen
    must_match 'Created /once Created /each Created /all' run 'create /once 0' 'create /each' 'create /all'
    : > "$CLUSTER_DIR/events.log"
    exec {input}> >(cli >> "$CLUSTER_DIR/events.log")
    printf '%s\n' 'addWatch -m PERSISTENT /each' 'addWatch -m PERSISTENT_RECURSIVE /all' 'get -w /once' >&"$input"
    file_gets events.log 0
    SERVER=$(gateway_address 2) must_match '(Created [/a-z]+ ?){3}' run 'set /once 1' 'set /once 2' 'set /each 1' \
        'create /each/a' 'create /all/a' 'create /all/a/b' 'delete /all/a/b'
    seen="0 ${event}DataChanged path:/once $zxid ${event}DataChanged path:/each $zxid"
    seen+=" ${event}ChildrenChanged path:/each $zxid ${event}Created path:/all/a $zxid"
    seen+=" ${event}Created path:/all/a/b $zxid ${event}Deleted path:/all/a/b $zxid"
    file_gets events.log "$seen"
    printf '%s\n' 'removewatches /all -a' 'set /all 1' 'set /each 2' >&"$input"
    file_gets events.log "$seen [^/]+PersistentWatchRemoved path:/all $zxid ${event}DataChanged path:/each $zxid"
    echo quit >&"$input"
    exec {input}>&-
}

check_acls() {
    session << 'END'
create /private secret auth::cdrwa => KeeperErrorCode = InvalidACL for /private Acl is not valid : /private
addauth digest alice:password
whoami => Auth scheme: User (ip: 127.0.0.1 digest: alice|digest: alice ip: 127.0.0.1)
create /private secret auth::cdrwa => Created /private
getAcl /private => 'digest,'alice:[A-Za-z0-9+/]{27}= : cdrwa
create /local text ip:127.0.0.0/8:r => Created /local
END
    SERVER=$(gateway_address 2) session << 'END'
sync / => Sync is OK
get /local => text
set /local other => Insufficient permission : /local
addauth digest alice:wrong
get /private => Insufficient permission : /private
addauth digest alice:password
setAcl -v 0 /private world:anyone:r
set /private other => Insufficient permission : /private
addauth digest super:test
set /private other
get /private => other
END
}

check_tls() {
    local files=$CLUSTER_DIR/app SERVER=127.0.0.1:2281
    cat "$files/tls.key" "$files/tls.crt" > "$files/both.pem"
    # Without the first line, Java 25 prints warnings about Netty among the answers. Debian's Java lacks its last option.
    local OPTIONS=(-XX:+IgnoreUnrecognizedVMOptions --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow
        -Dzookeeper.client.secure=true -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
        "-Dzookeeper.ssl.keyStore.location=$files/both.pem" "-Dzookeeper.ssl.trustStore.location=$files/ca.crt"
        -Dzookeeper.ssl.trustStore.type=PEM)
    session << 'END'
create /sealed text x509:CN=app:r => Created /sealed
get /sealed => text
END
    OPTIONS=() SERVER=$(gateway_address 1)
    must_match 'Insufficient permission : /sealed' run 'get /sealed'
}

needs_jars zookeeper
clients_begin "$1"
clients_gateway_start 2
for check in nodes deleteall watches acls tls; do
    say "$check"
    "check_$check"
done
cluster_test_end
