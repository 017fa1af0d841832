# Alert rules for Prometheus. docs/reference/alerts.md explains them, and docs/operating/monitoring.md
# shows how to install them.
#
# Give the nodes of each cluster their own job, with "conclave" in its name, and its gateways another one, with
# "conclave" and "gateway".
groups:
  - name: conclave
    rules:
      # Each node checks the whole cluster. This rule joins their reports, so that one trouble gives one alert.
      # If your targets have further labels that differ between the nodes of a cluster, add them to this list.
      # A node that is cut off or removed has no leader, and takes all others to be down.
      # In the Byzantine mode, the term rises with each primary. There a leader counts as lost if a node has given up on
      # it, unless another alert gives the cause.
      - record: conclave:troubles
        expr: >-
          max without (instance, pod, node, kubernetes_pod_name, kubernetes_node, controller_revision_hash,
                       statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index) (
            (conclave_findings unless (conclave_findings{kind="down"} and on (job, instance) conclave_has_leader == 0))
            or label_replace(increase(conclave_node_table_full_total[5m]), "kind", "table_refused", "", "")
            or label_replace(increase(conclave_node_over_quota_total[5m]), "kind", "over_quota", "", "")
            or label_replace(increase(conclave_security_over_rate_total[5m]), "kind", "over_rate", "", "")
            or label_replace(increase(conclave_gateway_watches_over_quota_total[5m]), "kind", "over_quota", "", "")
            or label_replace(increase(conclave_gateway_requests_over_quota_total[5m]), "kind", "over_rate", "", "")
            or label_replace(increase(conclave_raft_prevotes_started_total[15m]) > 3
                             and changes(conclave_term[15m]) > 3, "kind", "elections", "", "")
            or label_replace(increase(conclave_bft_suspicions_total[15m]) > 10
                             unless increase(conclave_bft_views_failed_total[15m]) > 3
                             unless on (job, instance) max_over_time(conclave_findings{kind=~"down|lies"}[15m]),
                             "kind", "elections", "", "")
            or label_replace(increase(conclave_bft_views_failed_total[15m]) > 3, "kind", "views_failed", "", "")
          ) > 0
      - alert: ConclaveNodeUnreachable
        expr: up{job=~".*conclave.*",job!~".*gateway.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The status port of {{ $labels.instance }} does not answer"
          description: >-
            Check that the node runs. If it does, its log says why it has no status port.
            (docs/operating/troubleshooting.md)
      - alert: ConclaveNodesMissing
        expr: >-
          (max by (job, namespace) (max_over_time(conclave_info[1d])) unless on (job, namespace) up) or on ()
          (absent(up{job=~".*conclave.*"}) and absent(conclave_info))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            Prometheus has no target for the nodes of {{ or $labels.job "any cluster" }}
          description: >-
            Service discovery finds no node. Start them, or repair the discovery. If you have removed that cluster,
            silence the alert: it ends after a day.
      - alert: ConclaveNoLeader
        expr: conclave_has_leader == 0 unless on (job, instance) conclave_findings{kind="removed"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          description: >-
            If all nodes report it, the cluster serves nobody: start the nodes that are down, until more than half reach
            each other. The Byzantine mode needs more than two thirds, with disks that work. With durability = memory,
            'conclave status --check' says whether the state is lost. If one node reports it, check its network.
            (docs/operating/troubleshooting.md)
      - alert: ConclaveWritesStuck
        expr: conclave:troubles{kind="writes_stuck"}
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has a leader, but commits no write"
          description: >-
            The disks of most nodes hang. Read the logs of their kernels. With durability = memory, check their CPUs and
            their network instead. (docs/operating/disks.md)
      - alert: ConclaveMemberDown
        expr: conclave:troubles{kind="down"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} does not answer"
          description: >-
            If it is a voter, one more failure may stop the cluster. Start the node, repair its network, or replace it.
            (docs/operating/troubleshooting.md)
      - alert: ConclaveMemberBehind
        expr: conclave:troubles{kind="behind"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is behind the others"
          description: >-
            Check its disk, its CPUs and its network. A new node needs time to receive a large state.
            (docs/operating/slow.md)
      - alert: ConclaveMemberDoesNotVote
        expr: >-
          conclave:troubles{kind=~"first_start|copied_disk|needs_leader|most_disks_lost|other_nodes|other_cluster|not_added|removed|other_address|damaged_entries|release_too_old|quorum_lost|other_log_size|bootstrap_off"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} does not vote ({{ $labels.kind }})"
          description: "'conclave status --check' says what it waits for. (docs/operating/troubleshooting.md)"
      - alert: ConclaveNodeStalled
        expr: conclave:troubles{kind="stalled"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} has stopped working, although its process runs"
          description: >-
            Check whether another program takes its CPUs, and whether its disk hangs. Then restart it.
            (docs/operating/troubleshooting.md)
      - alert: ConclaveNodesContradict
        expr: conclave:troubles{kind=~"state_differs|two_leaders|clusters_differ"}
        labels: {severity: critical}
        annotations:
          summary: "The nodes contradict each other ({{ $labels.kind }})"
          description: >-
            With Raft, stop all clients that write, keep all data directories, and report a bug.
            In the Byzantine mode, stop only the node that differs from the others.
      - alert: ConclaveNodeLies
        expr: max without (level) (conclave:troubles{kind="lies"})
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} is accused of lying"
          description: >-
            See who accuses it with 'conclave status --check', and stop the faulty node. (docs/operating/byzantine.md)
      - alert: ConclaveViewsFail
        expr: conclave:troubles{kind="views_failed"}
        labels: {severity: warning}
        annotations:
          summary: "Tenures of primaries end again and again without a committed request"
          description: >-
            Requests wait during each such tenure. Look for a node with a stalled disk or a bad link, and stop it. If
            all nodes are slow, raise [raft] election. (docs/reference/alerts.md)
      - alert: ConclaveStateDiverged
        expr: increase(conclave_order_diverged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The state of {{ $labels.instance }} differed from that of the other nodes, so it took theirs"
          description: "Test that host's memory. If the memory is sound, keep the node's log, and report a bug."
      - alert: ConclaveDiskFull
        expr: conclave:troubles{kind="disk_full"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.member }} is full"
          description: "Free some space. The node's log says how much. No restart is needed. (docs/operating/disks.md)"
      - alert: ConclaveSnapshotFailed
        expr: conclave:troubles{kind="snapshot_failed"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} cannot write a snapshot"
          description: "Check the disk. The node's log names the error. (docs/operating/disks.md)"
      - alert: ConclaveFilesDeleted
        expr: conclave:troubles{kind="files_deleted"}
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} writes to files that were deleted, and loses its data when it stops"
          description: >-
            Save a backup now. Then restart one node at a time, each after 'conclave member ok-to-stop'.
            (docs/operating/disks.md)
      - alert: ConclaveDataAtRisk
        expr: conclave:troubles{kind=~"data_in_memory|second_cluster"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A failure of node {{ $labels.member }} would do more harm than it should ({{ $labels.kind }})"
          description: >-
            'conclave status --check' says what to change. (docs/reference/health.md)
      - alert: ConclaveDiskErrors
        expr: increase(conclave_wal_io_errors_total[1h]) + increase(conclave_node_scrub_damage_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has errors or damaged data"
          description: >-
            Read the logs of the node and of the kernel, and plan to replace the disk. (docs/operating/disks.md)
      - alert: ConclaveDiskSlow
        expr: histogram_quantile(0.99, rate(conclave_disk_seconds_bucket[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} needs more than 50 ms for a write (p99)"
          description: >-
            Find what else uses the disk, and run 'conclave tune'. Slower writes cause elections.
            (docs/operating/tuning.md)
      - alert: ConclaveWritesSlow
        expr: histogram_quantile(0.99, rate(conclave_write_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes at {{ $labels.instance }} take more than 100 ms (p99)"
          description: >-
            Compare the nodes in 'conclave top'. With Raft, 'conclave trace' finds the slow step. Lower the rule's limit
            to what your clients need. (docs/operating/slow.md)
      - alert: ConclaveTableFull
        expr: >-
          conclave:troubles{kind="table_full"} or on (job, namespace)
          conclave:troubles{kind="table_refused",cause!=""} or on (job, namespace) conclave:troubles{kind="table_refused"}
        labels: {severity: critical}
        annotations:
          summary: '{{ with $labels.cause }}The table of {{ . }}{{ else }}A table{{ end }} is full, or was lately'
          description: >-
            'conclave status --check' names the table and its setting. Delete what you don't need, or raise [limits] on
            all nodes. (docs/reference/settings.md)
      - alert: ConclaveTableNearlyFull
        expr: conclave:troubles{kind="table_nearly_full"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ with $labels.cause }}The table of {{ . }}{{ else }}A table{{ end }} is nearly full"
          description: >-
            'conclave status --check' names the table and its setting. Delete what you don't need, or raise [limits]
            before requests are refused. (docs/reference/settings.md)
      - alert: ConclaveQuotaReached
        expr: conclave:troubles{kind="over_quota"}
        labels: {severity: warning}
        annotations:
          summary: "An identity has reached a quota, and its requests are refused"
          description: >-
            'conclave identity list -w table' shows what each identity uses, and its quotas. Let it delete something, or
            raise the quota. (docs/operating/roles.md)
      - alert: ConclaveRateLimited
        expr: conclave:troubles{kind="over_rate"}
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "An identity sends more requests than its quota allows, so they wait"
          description: >-
            'conclave identity list -w table' shows who has the quota requests. Slow that client down, or raise the
            quota. (docs/operating/roles.md)
      - alert: ConclaveRequestsRefused
        expr: >-
          rate(conclave_frame_rx_shed_client_total[5m]) +
          rate(conclave_node_busy_log_total[5m]) +
          rate(conclave_node_busy_reads_total[5m]) > 10
          or rate(conclave_order_busy_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and tells clients to try again"
          description: >-
            Lower the load, limit it with quotas, or give the stages their own CPUs. (docs/reference/settings.md,
            docs/operating/roles.md)
      - alert: ConclavePacketsLost
        expr: >-
          rate(conclave_port_rx_drop_overrun_total[5m]) +
          rate(conclave_port_tx_drop_full_total[5m]) +
          (rate(conclave_frame_tx_shed_client_total[5m]) or 0 * rate(conclave_port_tx_drop_full_total[5m])) +
          rate(conclave_port_card_rx_missed_total[5m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses packets because its buffers are full"
          description: >-
            Run 'conclave tune', and enlarge the buffers in [port], or use a faster link. (docs/reference/settings.md)
      - alert: ConclaveFrequentElections
        expr: conclave:troubles{kind="elections"}
        labels: {severity: warning}
        annotations:
          summary: "The cluster loses its leader again and again"
          description: >-
            Look for stalls of disks, CPUs and the network. If you cannot remove them, raise [raft] election.
      - alert: ConclaveLinkTrouble
        expr: conclave:troubles{kind=~"link_down|link_silent|link_deaf|link_failed|address_conflict"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A link of node {{ $labels.member }} is not up ({{ $labels.kind }})"
          description: "'conclave status' or the node's log names the link. (docs/reference/dpdk-ports.md)"
      - alert: ConclaveLinkBlocked
        expr: conclave:troubles{kind="link_blocked"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} and another follower do not reach each other"
          description: >-
            They may elect no leader if theirs fails. 'conclave status --check' names both. Check the routes and
            firewalls between them.
      - alert: ConclaveLinkLossy
        expr: conclave:troubles{kind="link_lossy"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The link between node {{ $labels.member }} and its leader loses packets"
          description: "Check its cables, the error counters of its cards and switches, and whether it is full."
      - alert: ConclaveNeighboursFull
        expr: conclave:troubles{kind="neighbours_full"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} has no room for the MAC addresses of its clients"
          description: "'conclave status --check' names the limit to raise. (docs/reference/health.md)"
      - alert: ConclaveConfigUnusable
        expr: conclave:troubles{kind="config_unusable"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} could not start again with its changed configuration"
          description: >-
            Its log names the error. Repair the file, and whatever has written it, before the node restarts.
      - alert: ConclaveSettingsDiffer
        expr: conclave:troubles{kind="settings_differ"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} has other settings than the others"
          description: "'conclave status --check' names the setting. Correct the file, and restart the node."
      - alert: ConclaveCertificateEndsSoon
        expr: conclave:troubles{kind="certificate_ends",level="warning"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of node {{ $labels.member }} ends soon"
          description: "Replace it. No restart is needed. (docs/operating/rotating.md)"
      - alert: ConclaveCertificateEnds
        expr: conclave:troubles{kind="certificate_ends",level="problem"}
        labels: {severity: critical}
        annotations:
          summary: "The certificate of node {{ $labels.member }} ends within an hour, or has ended"
          description: >-
            Replace it now. Otherwise the node gets no new clients, and cannot start again. (docs/operating/rotating.md)
      - alert: ConclaveCertificateUnusable
        expr: conclave:troubles{kind="certificate_unusable"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} cannot use its new certificate file, and could not start again"
          description: >-
            Its log says what is wrong with [security] credentials. Repair the file, and whatever has written it, before
            the node restarts.
      - alert: ConclaveOtherAuthority
        expr: max without (level) (conclave:troubles{kind="other_authority"})
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} and other nodes do not trust the same authority"
          description: >-
            Put its former certificate back, or add the authority on all nodes and clients. Otherwise it soon loses the
            other nodes. (docs/operating/rotating.md)
      - alert: ConclaveClockDiffers
        expr: conclave:troubles{kind="clock_differs",level="warning"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.member }} differs from those of the others"
          description: >-
            Correct it. 'conclave status --check' says by how much. Credentials and revocations have dates, so clients
            can be refused.
      - alert: ConclaveClocksWrong
        expr: >-
          min by (job, namespace) (abs(conclave_security_clock_timestamp_seconds -
          timestamp(conclave_security_clock_timestamp_seconds))) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of all nodes differ from that of Prometheus"
          description: "Check the time servers of both."
      - alert: ConclaveHandshakesFail
        expr: increase(conclave_security_calls_failed_total[5m]) > 2 unless conclave_security_secret_links > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The handshakes of {{ $labels.instance }} with other nodes fail"
          description: >-
            Its log names the other node and the reason. Check the certificates, authorities and clocks of both.
      - alert: ConclaveNodeOpen
        expr: conclave:troubles{kind="open",level="warning"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} has keys, but also serves anybody"
          description: "Finish securing the cluster. (docs/operating/open-to-secure.md)"
      - alert: ConclaveLocksClosed
        expr: conclave:troubles{kind="locks_closed"}
        labels: {severity: info}
        annotations:
          summary: "The cluster was restored, and grants no locks yet"
          description: "Wait for the end of the restore's --lock-delay, or end it with 'conclave cluster open-locks'."
      - alert: ConclaveTokensAhead
        expr: conclave:troubles{kind="tokens_ahead"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The tokens are ahead of the clock, so a cluster that replaces this one would have lower ones"
          description: >-
            Check the nodes' dates. If they are right, keep the token that 'conclave status --check' prints for the next
            restore or new cluster. (docs/reference/backups.md)
      # To switch this one on, give the nodes' targets the label backups="required".
      - alert: ConclaveNoBackup
        expr: conclave:troubles{kind="no_backup", backups="required"}
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The cluster has never had a backup"
          description: "Set up a job that runs 'conclave snapshot save'. (docs/operating/backup.md)"
      - alert: ConclaveBackupOld
        expr: >-
          time() - max by (job, namespace, group) (max_over_time(conclave_last_backup_timestamp_seconds[7d])) > 2 *
          86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The last backup is more than two days old"
          description: "Repair the job that runs 'conclave snapshot save'. (docs/operating/backup.md)"
      - alert: ConclaveUpgradeUnfinished
        expr: conclave:troubles{kind=~"releases_differ|level_held"}
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "An upgrade has been unfinished for a day ({{ $labels.kind }})"
          description: >-
            Upgrade the remaining nodes, confirm the upgrade if it is held, or go back. (docs/operating/upgrading.md)

      # Gateways, as the nodes see them in the registry. Three rules also cover those that are not registered.
      - alert: ConclaveGatewayGone
        expr: conclave:troubles{kind="gateway_gone"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.gateway }} is gone, and has not stopped gracefully"
          description: >-
            Check that it runs, its network and its credentials. If it will not return, dismiss it with 'conclave
            gateway forget'. (docs/operating/gateway.md)
      - alert: ConclaveGatewayExpiresSoon
        expr: >-
          conclave:troubles{kind="gateway_expires_soon"} or (
            label_replace((conclave_gateway_tls_expiry_seconds > time()) - time() < clamp(
            (conclave_gateway_tls_expiry_seconds - conclave_gateway_tls_begin_seconds) / 4, 3600, 30 * 86400),
            "cause", "tls_certificate", "", "")
            or label_replace((conclave_gateway_credentials_expiry_seconds > time()) - time() < clamp(
            (conclave_gateway_credentials_expiry_seconds - conclave_gateway_credentials_begin_seconds) / 4, 3600, 30 * 86400),
            "cause", "credentials", "", ""))
          unless on (job, instance) conclave_gateway_registered == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.cause }} of gateway {{ or $labels.gateway $labels.instance }} will expire soon"
          description: "Replace the file of [tls] certificate or [security] credentials. No restart is needed."
      - alert: ConclaveGatewayExpires
        expr: >-
          conclave:troubles{kind="gateway_expires"} or
          label_replace(conclave_gateway_tls_expiry_seconds > 0 < time(), "cause", "tls_certificate", "", "")
          unless on (job, instance) conclave_gateway_registered == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            The {{ $labels.cause }} of gateway {{ or $labels.gateway $labels.instance }} will have expired within an
            hour
          description: "Replace that file now. Otherwise the gateway serves no new clients."
      - alert: ConclaveGatewayFileUnusable
        expr: conclave:troubles{kind="gateway_file_unusable"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            Gateway {{ $labels.gateway }} cannot use a changed file, and could not start again ({{ $labels.cause }})
          description: >-
            Its log says what is wrong. Repair the file, and whatever has written it, before the gateway restarts.
      - alert: ConclaveGatewayUnsafe
        expr: >-
          conclave:troubles{kind="gateway_unsafe"} or conclave_gateway_warnings > 0
          unless on (job, instance) conclave_gateway_registered == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Gateway {{ or $labels.gateway $labels.instance }} has an unsafe setting{{ with $labels.cause }} ({{ . }}){{
            end }}
          description: "Its log and 'conclave status --check' say what to change. (docs/reference/health.md)"
      - alert: ConclaveGatewayClockDiffers
        expr: conclave:troubles{kind="gateway_clock_differs"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clock of gateway {{ $labels.gateway }} differs from the time of day that its clients get"
          description: >-
            Correct the clock. If it is the right one, send SIGUSR2 to that gateway.
            (docs/reference/gateway-server.md)
      - alert: ConclaveGatewaySettingsDiffer
        expr: conclave:troubles{kind="gateway_settings_differ"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.gateway }} has other settings than another of its service ({{ $labels.cause }})"
          description: >-
            'conclave status --check' names both. Correct the file, and restart the gateway. With different prefixes,
            two clients can hold one lock. (docs/reference/gateway-server.md)
      - alert: ConclaveGatewaysUnchecked
        expr: conclave:troubles{kind="unchecked",cause="register_too_large"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The registry of gateways is too large, so some of their alerts cannot fire"
          description: >-
            'conclave internal list' shows its keys. Forget the gateways that are gone, and delete the keys that no
            gateway has written. (docs/reference/health.md)

      # Gateways, by their own metrics.
      - alert: ConclaveGatewayUnreachable
        expr: up{job=~".*conclave.*",job=~".*gateway.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The status port of gateway {{ $labels.instance }} does not answer"
          description: "Check that the gateway runs. If it does, check its [status] listen and the network."
      - alert: ConclaveGatewaysMissing
        expr: max by (job, namespace) (max_over_time(conclave_gateway_has_leader[1d])) unless on (job, namespace) up
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no target for the gateways of {{ $labels.job }}"
          description: >-
            Service discovery finds no gateway. Start them, or repair the discovery. If you have removed them, silence
            the alert: it ends after a day.
      - alert: ConclaveGatewayCutOff
        expr: conclave_gateway_has_leader == 0 unless conclave_gateway_credentials_refused == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} reaches no leader, and serves nobody"
          description: >-
            If the nodes have a leader, check the network and firewalls between them and the gateway: it uses UDP. Its
            log names what it has tried.
      - alert: ConclaveGatewayCredentialsRefused
        expr: conclave_gateway_credentials_refused == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The credentials of gateway {{ $labels.instance }} have expired or are refused, so it serves nobody"
          description: >-
            Its log says which. Replace the file of [security] credentials, or give its identity a role. No restart is
            needed.
      - alert: ConclaveGatewayLoading
        expr: conclave_gateway_mirror_open == 0 and conclave_gateway_has_leader == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} is still loading its keys, and serves nobody"
          description: "Its log shows the progress. If it begins again and again, raise the nodes' [limits] history."
      - alert: ConclaveGatewayBehind
        expr: >-
          increase(conclave_gateway_mirror_waits_late_total[5m]) > 0 or
          increase(conclave_gateway_mirror_reloads_total[15m]) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} does not keep up with the cluster"
          description: "Check its CPU and its network, and raise the nodes' [limits] history."
      - alert: ConclaveGatewayRefuses
        expr: >-
          label_replace(increase(conclave_gateway_connections_refused_total[5m]), "cause", "connections_refused", "",
          "") > 0 or label_replace(increase(conclave_gateway_accept_failures_total[5m]), "cause", "accept_failures", "",
          "") > 0 or label_replace(increase(conclave_gateway_requests_shed_total[5m]), "cause", "requests_shed", "", "")
          > 0 or label_replace(increase(conclave_gateway_backlog_refusals_total[5m]), "cause", "backlog_refusals", "",
          "") > 0 or label_replace(increase(conclave_gateway_logins_over_limit_total[5m]), "cause", "logins_over_limit",
          "", "") > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} is at a limit, and refuses clients ({{ $labels.cause }})"
          description: >-
            Find the client that causes it, or raise the limit that this metric stands for. (docs/reference/metrics.md)
      - alert: ConclaveGatewayHandshakesFail
        expr: increase(conclave_gateway_tls_failures_total[5m]) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients keep failing to set up TLS with gateway {{ $labels.instance }}"
          description: >-
            Its log names the clients and the reason. If all fail, check the names in [tls] certificate, and the
            authorities that both sides trust.
      - alert: ConclaveGatewayDiskErrors
        expr: increase(conclave_gateway_mirror_file_errors_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} cannot write its file"
          description: >-
            The disk of [mirror] data_dir is full or broken. The gateway works, but a restart can lose its history.
      - alert: ConclaveGatewayNotRegistered
        expr: >-
          conclave_gateway_registered == 0 and conclave_gateway_has_leader == 1 and conclave_gateway_mirror_open == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Gateway {{ $labels.instance }} serves clients, but nodes and other gateways do not know it"
          description: >-
            Its log names the cause. (docs/reference/gateway-server.md)
      - alert: ConclaveZooKeeperSequenceEndsSoon
        expr: max by (job, namespace) (conclave_gateway_zookeeper_sequence) > 1.5e9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A ZooKeeper node at {{ $labels.job }} has used {{ $value | humanize }} of its 2^31 sequence numbers"
          description: >-
            The gateways' logs name the node. Stop its clients and delete it, or move them to another path.
            (docs/reference/alerts.md)
      - alert: ConclaveZooKeeperSequenceEnded
        expr: sum by (job, namespace) (increase(conclave_gateway_zookeeper_sequences_ended_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A ZooKeeper node at {{ $labels.job }} has no sequence numbers left, so its lock or queue fails"
          description: >-
            The gateways' logs name the node. Stop its clients and delete it, or move them to another path.
            (docs/reference/alerts.md)
      - alert: ConclaveConsulLocksStuck
        expr: >-
          max by (job, namespace) (conclave_gateway_consul_unswept > 0 and conclave_gateway_has_leader == 1 and
          increase(conclave_gateway_consul_sweeps_failed_total[5m]) > 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The gateways of {{ $labels.job }} cannot release the locks of Consul's ended sessions"
          description: >-
            Their logs say why. Give their identity read and write for [consul] prefix, or make room in the cluster or
            in its quota. (docs/reference/alerts.md)
      - alert: ConclaveConsulRequestsFail
        expr: >-
          rate(conclave_gateway_consul_failed_total[5m]) > rate(conclave_gateway_consul_requests_total[5m]) / 10 and
          conclave_gateway_has_leader == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} answers over a tenth of Consul's requests with the status 500"
          description: >-
            The clients' logs have the cause: a full cluster or quota, a session that has ended, another datacenter, or
            a health check. (docs/reference/alerts.md)
