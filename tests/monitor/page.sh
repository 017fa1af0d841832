#!/usr/bin/env bash
# The web page in Chromium: wide and narrow, light and dark. The pictures stay in BUILD/tests/monitor.
#
#   tests/monitor/page.sh BUILD udp
. "$(dirname "$0")/lib.sh"
monitored_begin "$@"
contend '<script>document.title = "ran"</script>'
contend "backup/<img src=x>/$(printf 'long%.0s' $(seq 50))"
ledger_start
python3 tests/monitor/page.py "http://$(status_address 1)/" "$BIN/tests/monitor" "$CLUSTER_DIR/browser" \
    "${CLUSTER_PID[3]}" "${CLUSTER_PID[1]}"
say passed
