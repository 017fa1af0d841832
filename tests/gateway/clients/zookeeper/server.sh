#!/usr/bin/env bash
# server.sh PORT FOLDER [JAVA-OPTION...]: a real ZooKeeper with one node, on loopback, that does not sync its log.
set -euo pipefail
. "$(dirname "$0")/../cache.sh"

mkdir -p "$2"
cat > "$2/zoo.cfg" << END
dataDir=$2
clientPort=$1
clientPortAddress=127.0.0.1
tickTime=2000
maxClientCnxns=0
forceSync=no
admin.enableServer=false
4lw.commands.whitelist=ruok,srvr,stat,mntr,conf,envi,isro
${ZOOKEEPER_SETTINGS:-}
END
exec java -Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
    "${@:3}" -cp "$CACHE/zookeeper/*" org.apache.zookeeper.server.ZooKeeperServerMain "$2/zoo.cfg"
