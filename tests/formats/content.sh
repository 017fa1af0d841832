# Records what a cluster answers, and compares another cluster's answers with the record.
# shellcheck shell=bash

# Reads one command line from each line of the input, and prints {"ask": the line, "answer": its output} for each.
answers() {
    local line answer
    while read -r line; do
        # shellcheck disable=SC2086 # several arguments
        answer=$(conclave $line -w json < /dev/null) || die "'conclave $line' has failed"
        printf '{"ask": "%s", "answer": %s}\n' "$line" "$answer"
    done
}

# Joins the answers into one document, without the fields that change with time.
lasting_answers() {
    answers | jq -s 'del(.. | .since_ms?, .remaining_ms?, .behind?, .state?, .waits_for?,
        (objects | select(has("version")) | .ttl_ms))'
}

# Reads such a document for check_content. A list has the revision at which it was read, and idle sessions end.
expect_content() {
    expected=$CLUSTER_DIR/expected.json
    jq 'del(.[].answer | (select(has("prefix")) | .revision), .identities[]?.sessions)' > "$expected"
}

# Answers may have new fields. Everything else must be equal.
check_content() { # WHEN
    json_is 'length > 0' "$expected" || die "there is nothing to compare $1"
    jq -r '.[].ask' "$expected" | answers > "$CLUSTER_DIR/found.json"
    jq -rs --slurpfile expected "$expected" '
        def differences($old; $at):
            if type == "object" and ($old | type) == "object" then
                ($old | keys[]) as $key | .[$key] | differences($old[$key]; "\($at).\($key)")
            elif type == "array" and ($old | type) == "array" and length == ($old | length) then
                keys[] as $i | .[$i] | differences($old[$i]; "\($at)[\($i)]")
            elif . == $old then empty
            else "\($at) is \(tojson[:300]), not \($old | tojson[:300])" end;
        ($expected[0] | keys[]) as $i | $expected[0][$i] as $old | .[$i].answer | differences($old.answer; "\($old.ask): ")
    ' "$CLUSTER_DIR/found.json" > "$CLUSTER_DIR/differences"
    [ ! -s "$CLUSTER_DIR/differences" ] || die "the content differs $1: $(head -n 20 "$CLUSTER_DIR/differences")"
    say "the content is complete $1"
}
expect_only() { # JQ-FILTER
    jq "$1" "$expected" > "$expected.new"
    mv "$expected.new" "$expected"
}

has_newest_level() {
    conclave upgrade status -w json | json_is '.nodes[] | .level > 0 and .level == .supports'
}
