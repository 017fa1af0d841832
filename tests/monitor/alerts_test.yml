# For `promtool test rules`: each alert fires for its trouble. prometheus.sh shows that a healthy cluster fires none.
rule_files: [../../monitor/prometheus/alerts.yml]
evaluation_interval: 5m
tests:
  - interval: 1m
    input_series:
      - &scraped {series: 'up{job="other-conclave",instance="z"}', values: 1x1500}
      - {series: 'up{job="conclave",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodeUnreachable"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_has_leader{instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNoLeader"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="down",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveMemberDown"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="behind",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveMemberBehind"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="needs_leader",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveMemberDoesNotVote"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="stalled",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodeStalled"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="state_differs",level="problem",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodesContradict"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="lies",level="problem",member="2"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodeLies"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="disk_full",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveDiskFull"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_wal_io_errors_total{instance="a"}', values: 0x30}
      - {series: 'conclave_node_scrub_damage_total{instance="a"}', values: 0 0 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveDiskErrors"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_disk_seconds_bucket{instance="a",le="0.1"}', values: 0x30}
      - {series: 'conclave_disk_seconds_bucket{instance="a",le="0.15"}', values: 0+100x30}
      - {series: 'conclave_disk_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveDiskSlow"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_write_seconds_bucket{instance="a",le="0.1"}', values: 0x30}
      - {series: 'conclave_write_seconds_bucket{instance="a",le="0.15"}', values: 0+100x30}
      - {series: 'conclave_write_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveWritesSlow"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="table_full",level="problem",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveTableFull"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="table_nearly_full",level="warning",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveTableNearlyFull"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_frame_rx_shed_client_total{instance="a"}', values: 0+6000x30}
      - {series: 'conclave_node_busy_log_total{instance="a"}', values: 0x30}
      - {series: 'conclave_node_busy_reads_total{instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveRequestsRefused"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_port_rx_drop_overrun_total{instance="a"}', values: 0+6000x30}
      - {series: 'conclave_port_tx_drop_full_total{instance="a"}', values: 0x30}
      - {series: 'conclave_port_card_rx_missed_total{instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclavePacketsLost"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_port_rx_drop_overrun_total{instance="a"}', values: 0x30}
      - {series: 'conclave_port_tx_drop_full_total{instance="a"}', values: 0x30}
      - {series: 'conclave_port_card_rx_missed_total{instance="a"}', values: 0x30}
      - {series: 'conclave_frame_tx_shed_client_total{instance="a"}', values: 0+6000x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclavePacketsLost"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_raft_prevotes_started_total{instance="a"}', values: 0+1x30}
      - {series: 'conclave_term{instance="a"}', values: 1+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveFrequentElections"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="link_down",level="warning",member="3"}', values: 1x1500}
      - {series: 'conclave_findings{instance="a",kind="link_deaf",level="warning",member="2"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveLinkTrouble"}', value: 2}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="link_lossy",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveLinkLossy"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="neighbours_full",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNeighboursFull"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="files_deleted",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveFilesDeleted"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="data_in_memory",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveDataAtRisk"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="config_unusable",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveConfigUnusable"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="link_blocked",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveLinkBlocked"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="settings_differ",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="ConclaveSettingsDiffer"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="certificate_ends",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveCertificateEndsSoon"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="certificate_ends",level="problem",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveCertificateEnds"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="open",level="warning",member="3"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{alertname="ConclaveNodeOpen"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="locks_closed",level="problem",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveLocksClosed"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="tokens_ahead",level="note",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m # each restore is ahead for less than this
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveTokensAhead"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="level_held",level="note",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: [{labels: '{alertname="ConclaveUpgradeUnfinished"}', value: 1}]
  - interval: 1m # a table that was full only between two scrapes
    input_series:
      - *scraped
      - {series: 'conclave_node_table_full_total{instance="a"}', values: 0x17 9x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveTableFull"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="snapshot_failed",level="problem",member="3"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveSnapshotFailed"}', value: 1}]
  - interval: 1m # disks that hang
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="writes_stuck"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveWritesStuck"}', value: 1}]
  - interval: 1m # a removed node that still runs
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="removed",member="4"}', values: 1x30}
      - {series: 'conclave_findings{instance="a",kind="down",member="1"}', values: 1x30}
      - {series: 'conclave_has_leader{instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveMemberDoesNotVote"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_info{job="conclave",instance="a"}', values: 1x9 stale}
      - {series: 'up{job="conclave",instance="a"}', values: 1x9 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodesMissing"}', value: 1}]
  - interval: 1m # no target has ever been found
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveNodesMissing"}', value: 1}]
  - interval: 1m # each pod reports it
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",pod="a",node="a",kind="down",member="3"}', values: 1x30}
      - {series: 'conclave_findings{instance="b",pod="b",node="b",kind="down",member="3"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveMemberDown"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_node_over_quota_total{instance="a"}', values: 0x17 9x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveQuotaReached"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_security_over_rate_total{instance="a"}', values: 0+9x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="ConclaveRateLimited"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_security_calls_failed_total{instance="a"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveHandshakesFail"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_last_backup_timestamp_seconds{instance="a"}', values: -200000x30 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{alertname="ConclaveBackupOld"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - series: 'conclave_findings{instance="a",kind="no_backup",level="note",member="0",backups="required"}'
        values: 1x1500
      - {series: 'conclave_findings{job="conclave-test",instance="b",kind="no_backup",level="note",member="0"}', values: 1x1500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1450m
        exp_samples: [{labels: '{alertname="ConclaveNoBackup"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="certificate_unusable",level="warning",member="3"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveCertificateUnusable"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="other_authority",level="problem",member="3"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveOtherAuthority"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="clock_differs",level="warning",member="3"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveClockDiffers"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_security_clock_timestamp_seconds{instance="a"}', values: 7200+60x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveClocksWrong"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_gone",level="warning",member="0",gateway="g"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayGone"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_expires_soon",level="warning",member="0",gateway="g",cause="credentials"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayExpiresSoon"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_expires",level="warning",member="0",gateway="g",cause="credentials"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayExpires"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_file_unusable",level="warning",member="0",gateway="g",cause="tls_files"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayFileUnusable"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_unsafe",level="warning",member="0",gateway="g",cause="authority_key"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayUnsafe"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_clock_differs",level="warning",member="0",gateway="g"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayClockDiffers"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'up{job="conclave-gateway",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayUnreachable"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="conclave-gateway",instance="g"}', values: 1x9 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewaysMissing"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayCutOff"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 0x30}
      - {series: 'conclave_gateway_credentials_refused{job="other-conclave",instance="g"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayCredentialsRefused"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_mirror_open{job="other-conclave",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayLoading"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_mirror_waits_late_total{job="other-conclave",instance="g"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayBehind"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_requests_shed_total{job="other-conclave",instance="g"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayRefuses"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_tls_failures_total{job="other-conclave",instance="g"}', values: 0+1x30}
      - {series: 'conclave_gateway_tls_failures_total{job="other-conclave",instance="once"}', values: 0x16 50x13}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayHandshakesFail"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_mirror_file_errors_total{job="other-conclave",instance="g"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayDiskErrors"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_registered{job="other-conclave",instance="g"}', values: 0x30}
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_mirror_open{job="other-conclave",instance="g"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayNotRegistered"}', value: 1}]
  - interval: 1m # it is not registered
    input_series:
      - *scraped
      - {series: 'conclave_gateway_credentials_expiry_seconds{job="other-conclave",instance="g"}', values: 4000x30}
      - {series: 'conclave_gateway_credentials_begin_seconds{job="other-conclave",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayExpiresSoon"}', value: 1}]
  - interval: 1m # it is not registered
    input_series:
      - *scraped
      - {series: 'conclave_gateway_tls_expiry_seconds{job="other-conclave",instance="g"}', values: 60x30}
      - {series: 'conclave_gateway_tls_begin_seconds{job="other-conclave",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayExpires"}', value: 1}]
  - interval: 1m # it is not registered, and has no TLS
    input_series:
      - *scraped
      - {series: 'conclave_gateway_warnings{job="other-conclave",instance="g"}', values: 4x30}
      - {series: 'conclave_gateway_tls_expiry_seconds{job="other-conclave",instance="g"}', values: 0x30}
      - {series: 'conclave_gateway_tls_begin_seconds{job="other-conclave",instance="g"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewayUnsafe"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="unchecked",cause="register_too_large"}', values: 1x30}
      - {series: 'conclave_findings{instance="a",kind="unchecked"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewaysUnchecked"}', value: 1}]
  - interval: 1m # the nodes report a registered one
    input_series:
      - *scraped
      - {series: 'conclave_gateway_warnings{job="other-conclave",instance="g"}', values: 4x30}
      - {series: 'conclave_gateway_tls_expiry_seconds{job="other-conclave",instance="g"}', values: 60x30}
      - {series: 'conclave_gateway_registered{job="other-conclave",instance="g"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m # at a gateway
    input_series:
      - *scraped
      - {series: 'conclave_gateway_watches_over_quota_total{instance="g"}', values: 0x17 9x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveQuotaReached"}', value: 1}]
  - interval: 1m # at a gateway
    input_series:
      - *scraped
      - {series: 'conclave_gateway_requests_over_quota_total{instance="g"}', values: 0+9x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="ConclaveRateLimited"}', value: 1}]
  - interval: 1m # the Byzantine mode: regular tenures, and a few restarts
    input_series:
      - *scraped
      - {series: 'conclave_term{instance="a"}', values: 1+6x30}
      - {series: 'conclave_bft_suspicions_total{instance="a"}', values: 0x10 7x20}
      - {series: 'conclave_bft_views_failed_total{instance="a"}', values: 0x10 2x20}
      - {series: 'conclave_order_diverged_total{instance="a"}', values: 0x30}
      - {series: 'conclave_order_busy_total{instance="a"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m # a primary is replaced in each of its tenures
    input_series:
      - *scraped
      - {series: 'conclave_bft_suspicions_total{instance="a"}', values: 0+1x30}
      - {series: 'conclave_bft_suspicions_total{instance="b"}', values: 0+1x30}
      - {series: 'conclave_bft_views_failed_total{instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveFrequentElections"}', value: 1}]
  - interval: 1m # the same, because it was down until a moment ago
    input_series:
      - *scraped
      - {series: 'conclave_bft_suspicions_total{instance="a"}', values: 0+1x30}
      - {series: 'conclave_findings{instance="a",kind="down",member="3"}', values: 1x17 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m # views fail
    input_series:
      - *scraped
      - {series: 'conclave_bft_suspicions_total{instance="a"}', values: 0+1x30}
      - {series: 'conclave_bft_views_failed_total{instance="a"}', values: 0+1x30}
      - {series: 'conclave_bft_views_failed_total{instance="b"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveViewsFail"}', value: 1}]
  - interval: 1m # a node has taken the state of the others
    input_series:
      - *scraped
      - {series: 'conclave_order_diverged_total{instance="a"}', values: 0x10 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveStateDiverged"}', value: 1}]
  - interval: 1m # too many requests wait for their order
    input_series:
      - *scraped
      - {series: 'conclave_order_busy_total{instance="a"}', values: 0+6000x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveRequestsRefused"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_findings{instance="a",kind="gateway_settings_differ",level="warning",member="0",gateway="g",cause="zookeeper_prefix"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveGatewaySettingsDiffer"}', value: 1}]
  - interval: 1m # all gateways see the same node
    input_series:
      - *scraped
      - {series: 'conclave_gateway_zookeeper_sequence{job="other-conclave",instance="g"}', values: 1500000001x30}
      - {series: 'conclave_gateway_zookeeper_sequence{job="other-conclave",instance="h"}', values: 1500000001x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveZooKeeperSequenceEndsSoon"}', value: 1}]
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_zookeeper_sequence{job="other-conclave",instance="g"}', values: 1400000000x30}
      - {series: 'conclave_gateway_zookeeper_sequences_ended_total{job="other-conclave",instance="g"}', values: 3x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_zookeeper_sequences_ended_total{job="other-conclave",instance="g"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveZooKeeperSequenceEnded"}', value: 1}]
  - interval: 1m # all gateways see the same lock
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_consul_unswept{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_consul_sweeps_failed_total{job="other-conclave",instance="g"}', values: 0+300x30}
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="h"}', values: 1x30}
      - {series: 'conclave_gateway_consul_unswept{job="other-conclave",instance="h"}', values: 1x30}
      - {series: 'conclave_gateway_consul_sweeps_failed_total{job="other-conclave",instance="h"}', values: 0+300x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~".*Consul.*"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveConsulLocksStuck"}', value: 1}]
  - interval: 1m # they are only busy
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_consul_unswept{job="other-conclave",instance="g"}', values: 5x30}
      - {series: 'conclave_gateway_consul_sweeps_failed_total{job="other-conclave",instance="g"}', values: 2x30}
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="h"}', values: 1x30}
      - {series: 'conclave_gateway_consul_unswept{job="other-conclave",instance="h"}', values: 0x30}
      - {series: 'conclave_gateway_consul_sweeps_failed_total{job="other-conclave",instance="h"}', values: 0+1x30}
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="i"}', values: 1x30}
      - {series: 'conclave_gateway_consul_requests_total{job="other-conclave",instance="i"}', values: 0+100x30}
      - {series: 'conclave_gateway_consul_failed_total{job="other-conclave",instance="i"}', values: 0+9x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~".*Consul.*"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m # ConclaveGatewayCutOff says more
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 0x30}
      - {series: 'conclave_gateway_consul_unswept{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_consul_sweeps_failed_total{job="other-conclave",instance="g"}', values: 0+1x30}
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="h"}', values: 0x30}
      - {series: 'conclave_gateway_consul_requests_total{job="other-conclave",instance="h"}', values: 0+100x30}
      - {series: 'conclave_gateway_consul_failed_total{job="other-conclave",instance="h"}', values: 0+100x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~".*Consul.*"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m
    input_series:
      - *scraped
      - {series: 'conclave_gateway_has_leader{job="other-conclave",instance="g"}', values: 1x30}
      - {series: 'conclave_gateway_consul_requests_total{job="other-conclave",instance="g"}', values: 0+100x30}
      - {series: 'conclave_gateway_consul_failed_total{job="other-conclave",instance="g"}', values: 0+11x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~".*Consul.*"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ConclaveConsulRequestsFail"}', value: 1}]
