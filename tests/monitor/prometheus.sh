#!/usr/bin/env bash
# A real Prometheus scrapes three nodes, and evaluates the alert rules and the dashboard's queries.
#
#   tests/monitor/prometheus.sh BUILD udp
. "$(dirname "$0")/lib.sh"
rules=monitor/prometheus/alerts.yml

say "each alert has a test of its rule, and the manual says what to do"
promtool check rules --lint-fatal $rules > /dev/null
promtool test rules tests/monitor/alerts_test.yml > /dev/null
sed -n 's/.*- alert: //p' $rules | while read -r alert; do
    grep -q "alertname=\"$alert\"" tests/monitor/alerts_test.yml || die "$alert has no test"
    grep -q "^| \`$alert\` |" docs/operating/monitoring.md || die "the manual lacks $alert"
done
sed -n 's/^HEALTH_KIND([A-Z_]*, "\([a-z_]*\)".*/\1/p' monitor/health/kinds.def | while read -r kind; do
    grep -q "\`$kind\`" docs/operating/monitoring.md || die "the manual lacks $kind"
    [[ $kind =~ unchecked|handshake|no_leader ]] || grep -q "[\"|]${kind}[\"|]" $rules || die "no alert covers $kind"
done

monitored_begin "$1" "$2" '[limits]\nkeys = 100'
sed '/^ *for: /d' $rules > "$CLUSTER_DIR/alerts.yml" # so they fire at once
cat > "$CLUSTER_DIR/prometheus.yml" << YAML
global: {scrape_interval: 500ms, evaluation_interval: 500ms}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: conclave
    static_configs: [{targets: ['$(status_address 1)', '$(status_address 2)', '$(status_address 3)']}]
YAML
prometheus --config.file "$CLUSTER_DIR/prometheus.yml" --storage.tsdb.path "$CLUSTER_DIR/series" \
    --web.listen-address "$(status_address 0)" > "$CLUSTER_DIR/prometheus.log" 2>&1 &
# shellcheck disable=SC2034 # the test ends it with the nodes
CLUSTER_PID[0]=$!
query() { fetch 0 /api/v1/query --data-urlencode "query=$1" | tee "$CLUSTER_DIR/said"; }
has_result() { query "$1" | jq -e '.data.result | length > 0' > /dev/null 2>&1; }
finds() { eventually "a result for $1" has_result "$1"; }
fires() { finds "ALERTS{alertname=\"$1\",alertstate=\"firing\"${2:+,$2}}"; } # ALERT [LABEL]

say "the rules use only metrics that exist, and a healthy cluster fires none"
finds 'sum(up) == 3'
conclave snapshot save "$CLUSTER_DIR/backup" > /dev/null
grep -o 'conclave_[a-z_]*' $rules | sort -u | grep -Ev 'findings|_security_' | while read -r metric; do finds "$metric"; done
conclave trace --count 300 > /dev/null 2>&1
finds 'sum(rate(conclave_write_seconds_count[1m])) > 0'
# A busy machine does make disks and writes slow.
finds 'min(min_over_time(conclave_healthy[2s])) == 1 unless on () ALERTS{alertname!~".*Slow|.*Elections"}'

say "a table fills, a member fails, and then the majority"
put_values 95 > /dev/null
fires ConclaveTableNearlyFull
put_values 101 > /dev/null 2>&1 || true
fires ConclaveTableFull 'cause="keys"'
jq -r '.panels[].targets[].expr' monitor/grafana/dashboard.json | sed 's/[$]job/conclave/g; s/[$]__rate_interval/1m/g' |
    while read -r expression; do finds "$expression"; done
cluster_stop 3
cluster_start 3
wait_caught_up 3
[ "$(counter 3 node.table_full)" = 0 ] || die "after a restart, old refusals count as new"
cluster_kill 3
fires ConclaveMemberDown 'member="3"'
fires ConclaveNodeUnreachable
cluster_kill 2
fires ConclaveNoLeader
cluster_test_end
