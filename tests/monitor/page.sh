#!/usr/bin/env bash
# The web page in Chromium: wide and narrow, light and dark. The pictures stay in BUILD/tests/monitor.
#
#   tests/monitor/page.sh BUILD udp
. "$(dirname "$0")/../harness/lib.sh"
monitored_begin "$@"
hold_with_waiter '<script>document.title = "ran"</script>'
hold_with_waiter "backup/<img src=x>/$(printf 'long%.0s' $(seq 50))"
ledger_start
python3 tests/monitor/page.py "http://$(status_address 1)/" "$BIN/tests/monitor" "$CLUSTER_DIR/browser" \
    "${CLUSTER_PID[3]}" "${CLUSTER_PID[1]}"
cluster_discard 3 1 # page.py has killed them
cluster_test_end
