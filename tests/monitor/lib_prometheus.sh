# Functions for tests with a real Prometheus; sourced from the root of the project, after tests/harness/lib.sh.
# shellcheck shell=bash
RULES=$PWD/monitor/prometheus/alerts.yml DASHBOARD=$PWD/monitor/grafana/dashboard.json

# It scrapes the nodes at status_address(), and these gateways. Its alerts fire at once.
prometheus_start() { # [ADDRESS,...]
    sed '/^ *for: /d' "$RULES" > "$CLUSTER_DIR/alerts.yml"
    cat > "$CLUSTER_DIR/prometheus.yml" << YAML
global: {scrape_interval: 500ms, evaluation_interval: 500ms}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: conclave
    static_configs: [{targets: ['$(status_address 1)', '$(status_address 2)', '$(status_address 3)']}]
  - job_name: conclave-gateway
    static_configs: [{targets: [${1:-}]}]
YAML
    prometheus --config.file "$CLUSTER_DIR/prometheus.yml" --storage.tsdb.path "$CLUSTER_DIR/series" \
        --web.listen-address "$(status_address 0)" > "$CLUSTER_DIR/prometheus.log" 2>&1 &
    # shellcheck disable=SC2034 # the test ends it with the nodes
    CLUSTER_PID[0]=$!
}
query() { fetch 0 /api/v1/query --data-urlencode "query=$1" | tee "$CLUSTER_DIR/said"; }
has_result() { query "$1" | json_is '.data.result | length > 0' 2> /dev/null; }
finds() { eventually "a result for $1" has_result "$1"; }
fires() { finds "ALERTS{alertname=\"$1\",alertstate=\"firing\"${2:+,$2}}"; } # ALERT [LABEL]
dashboard_queries() {
    jq -r '.panels[].targets[].expr' "$DASHBOARD" |
        sed 's/[$]job/conclave/g; s/[$]gateways/conclave-gateway/g; s/[$]__rate_interval/1m/g'
}
