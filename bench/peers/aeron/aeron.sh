# Builds and starts Aeron Cluster and its load generator; sourced by bench/cluster/peers.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034 # bench/cluster/compare.sh uses the variables that start_aeron sets

AERON_VERSION=1.51.0
AERON_BUILD=$PEERS_BUILD/aeron
AERON_JAR=$AERON_BUILD/aeron-all-$AERON_VERSION.jar
AERON_JAVA=${JAVA_HOME:+$JAVA_HOME/bin/}java
AERON_BATCH=64 # requests in a message, in the one measurement that packs them

peers_build_aeron() {
    mkdir -p "$AERON_BUILD"
    rm -f "$AERON_BUILD"/*.class
    {
        [ -f "$AERON_JAR" ] ||
            mvn -B -q dependency:copy -Dartifact=io.aeron:aeron-all:$AERON_VERSION -DoutputDirectory="$AERON_BUILD" &&
            javac --release 17 -proc:none -d "$AERON_BUILD" -cp "$AERON_JAR" bench/peers/aeron/*.java
    } > "$AERON_BUILD.log" 2>&1 ||
        say "Aeron Cluster could not be built. It needs Maven and a JDK from version 17; see $AERON_BUILD.log"
}

aeron_java() { # NAME ARGUMENT...: replaces the calling shell
    # shellcheck disable=SC2086 # a list of options
    exec "$AERON_JAVA" @bench/peers/aeron/options "${AERON_DURABLE[@]}" ${AERON_OPTIONS:-} -Daeron.dir="$PEER_MEMORY/driver$1" \
        -cp "$AERON_JAR:$AERON_BUILD" "${@:2}"
}

start_aeron() { # DURABILITY
    local i
    AERON_DURABLE=()
    # Level 1 is fdatasync. The archive gets a thread, so that the other agents work while it waits for the disk.
    [ "$1" != disk ] || AERON_DURABLE=(-Daeron.{archive,archive.catalog,cluster}.file.sync.level=1 -Daeron.archive.threading.mode=SHARED)
    for i in 1 2 3; do
        peer_launch $i aeron_java $i Node $((i - 1)) "$PEER_PORT" "$PEER_DIR/$i"
    done
    for i in 1 2 3; do peer_wait "election in Aeron Cluster" grep -q '^elected' "$PEER_DIR/$i.log"; done
    mkfifo "$PEER_MEMORY"/{requests,replies}
    aeron_java client Client "$PEER_PORT" < "$PEER_MEMORY/requests" > "$PEER_MEMORY/replies" &
    PEER_CLIENT=$!
    exec {AERON_REQUESTS}> "$PEER_MEMORY/requests" {AERON_REPLIES}< "$PEER_MEMORY/replies"
    read -r -u "$AERON_REPLIES" || die "the client of Aeron Cluster could not connect"
    for i in 1 2 3; do
        peer_wait "session in Aeron Cluster" grep -q '^ready' "$PEER_DIR/$i.log"
        if grep -q '^ready as LEADER' "$PEER_DIR/$i.log"; then PEER_ENDPOINTS=127.0.0.1:$((PEER_PORT + i)); fi
    done
}

# Like `bench/load -w json`, with the options -c, -r, -t, --warm and --pids. --batch N puts up to N requests in a message.
aeron_load() (
    echo "$*" >&"$AERON_REQUESTS" && grep -m 1 '^{' <&"$AERON_REPLIES"
)

# Every kind of load occurs, because the JVM compiles code again when a new branch is taken.
aeron_warm_up() {
    local load
    for _ in 1 2 3 4; do
        for load in "-c 1" "-c 2048" "-c 1024 -r 20000" "-c 2048 --batch $AERON_BATCH"; do aeron_load "$load" --warm 0.1 -t 0.5; done
    done
}
