# Alert rules for Prometheus. docs/operating/monitoring.md says what to do for each alert.
#
# Each node judges the whole cluster, so rules about findings join the nodes' reports into one alert. Give each cluster
# its own job, with "conclave" in its name.
groups:
  - name: conclave
    rules:
      - alert: ConclaveNodeUnreachable
        expr: up{job=~".*conclave.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The status port of {{ $labels.instance }} does not answer"}
      - alert: ConclaveNoLeader
        expr: conclave_has_leader == 0 unless on (job, instance) conclave_findings{kind="removed"}
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows no leader"}
      - alert: ConclaveWritesStuck
        expr: max without (instance) (conclave_findings{kind="writes_stuck"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations: {summary: "The cluster has a leader, but commits no write"}
      - alert: ConclaveMemberDown
        # A node that is cut off or removed has no leader, and takes all others to be down.
        expr: >-
          max without (instance) (conclave_findings{kind="down"} unless on (job, instance) conclave_has_leader == 0) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.member }} does not answer"}
      - alert: ConclaveMemberBehind
        expr: max without (instance) (conclave_findings{kind="behind"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.member }} is behind the others"}
      - alert: ConclaveMemberDoesNotVote
        expr: >-
          max without (instance) (conclave_findings{kind=~"first_start|copied_disk|needs_leader|most_disks_lost|other_nodes|other_cluster|not_added|removed|other_address|damaged_entries|release_too_old|quorum_lost|other_log_size"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.member }} does not vote ({{ $labels.kind }})"}
      - alert: ConclaveNodeStalled
        expr: max without (instance) (conclave_findings{kind="stalled"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.member }} has stopped working, although its process runs"}
      - alert: ConclaveNodesContradict
        expr: max without (instance) (conclave_findings{kind=~"state_differs|two_leaders|clusters_differ"}) > 0
        labels: {severity: critical}
        annotations: {summary: "The nodes contradict each other ({{ $labels.kind }})"}
      - alert: ConclaveNodeLies
        expr: max without (instance, level) (conclave_findings{kind="lies"}) > 0
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.member }} is accused of lying"}
      - alert: ConclaveDiskFull
        expr: max without (instance) (conclave_findings{kind="disk_full"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The disk of node {{ $labels.member }} is full"}
      - alert: ConclaveDiskErrors
        expr: increase(conclave_wal_io_errors_total[1h]) + increase(conclave_node_scrub_damage_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} has errors or damaged data"}
      - alert: ConclaveDiskSlow
        expr: histogram_quantile(0.99, rate(conclave_disk_seconds_bucket[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} needs more than 50 ms for a write (p99)"}
      - alert: ConclaveWritesSlow
        expr: histogram_quantile(0.99, rate(conclave_write_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Writes at {{ $labels.instance }} take more than 100 ms (p99)"}
      - alert: ConclaveTableFull
        expr: >-
          max without (instance) (conclave_findings{kind="table_full"}) > 0 or on (job)
          max without (instance) (increase(conclave_node_table_full_total[5m])) > 0
        labels: {severity: critical}
        annotations: {summary: "A table is full, or was in the last five minutes"}
      - alert: ConclaveTableNearlyFull
        expr: max without (instance) (conclave_findings{kind="table_nearly_full"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A table is nearly full"}
      - alert: ConclaveRequestsRefused
        expr: >-
          rate(conclave_frame_rx_shed_client_total[5m]) +
          rate(conclave_node_busy_log_total[5m]) +
          rate(conclave_node_busy_reads_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is overloaded, and tells clients to try again"}
      - alert: ConclavePacketsLost
        expr: >-
          rate(conclave_port_rx_drop_overrun_total[5m]) +
          rate(conclave_port_tx_drop_full_total[5m]) +
          rate(conclave_port_card_rx_missed_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} loses packets because its buffers are full"}
      - alert: ConclaveFrequentElections
        expr: >-
          max without (instance) (increase(conclave_raft_prevotes_started_total[15m])) > 3 and
          max without (instance) (changes(conclave_term[15m])) > 3
        labels: {severity: warning}
        annotations: {summary: "The cluster loses its leader again and again"}
      - alert: ConclaveLinkTrouble
        expr: >-
          max without (instance) (conclave_findings{kind=~"link_down|link_silent|link_failed|address_conflict"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "A link of node {{ $labels.member }} is not up ({{ $labels.kind }})"}
      - alert: ConclaveSettingsDiffer
        expr: max without (instance) (conclave_findings{kind="settings_differ"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.member }} has other settings than the others"}
      - alert: ConclaveCertificateEndsSoon
        expr: max without (instance) (conclave_findings{kind="certificate_ends",level="warning"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The certificate of node {{ $labels.member }} ends soon"}
      - alert: ConclaveCertificateEnds
        expr: max without (instance) (conclave_findings{kind="certificate_ends",level="problem"}) > 0
        labels: {severity: critical}
        annotations: {summary: "The certificate of node {{ $labels.member }} ends within an hour, or has ended"}
      - alert: ConclaveNodeOpen
        expr: max without (instance) (conclave_findings{kind="open"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.member }} has keys, but also serves anybody"}
      - alert: ConclaveLocksClosed
        expr: max without (instance) (conclave_findings{kind="locks_closed"}) > 0
        labels: {severity: info}
        annotations: {summary: "The cluster was restored, and grants no locks yet"}
      - alert: ConclaveUpgradeUnfinished
        expr: max without (instance) (conclave_findings{kind=~"releases_differ|level_held"}) > 0
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "An upgrade has been unfinished for a day ({{ $labels.kind }})"}
