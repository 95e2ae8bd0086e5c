# Alerts for Chronik. docs/reference/metrics.md describes every metric; the `next` annotation is the first step to take.
# With ACLs and without a key, they fire from totals, and say (hidden) in place of the names of topics, groups and clients.
groups:
  - name: chronik
    rules:
      - alert: ChronikClusterDown
        expr: absent(up{job="chronik"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "no node is responding, or Prometheus has no node to scrape"
          next: "check the nodes' processes or pods and their logs; a node that has restarted responds only with a quorum"

      - alert: ChronikNodeMissing
        expr: max(chronik_cluster_nodes) - count(up{job="chronik"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} nodes of the cluster are not among Prometheus's targets"
          next: "chronikctl node list; look for a pod that is pending or deleted, or add the target"

      - alert: ChronikNodeDown
        expr: up{job="chronik"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          next: "chronikctl node list; start the node, or remove it if it is permanently lost"

      - alert: ChronikPartitionsLeaderless
        expr: max(chronik_partitions_leaderless) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader and are unavailable"
          next: "chronikctl partition list --state leaderless; start the nodes of their replicas"

      - alert: ChronikPartitionsUnderMinIsr
        expr: max(chronik_partitions_under_min_isr) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions reject acks=all writes: fewer in-sync replicas than min.insync.replicas"
          next: "chronikctl partition list --state under-min-isr"

      - alert: ChronikPartitionsUnderReplicated
        expr: max(chronik_partitions_under_replicated) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have an out-of-sync replica"
          next: "chronikctl health; chronikctl partition list --state under-replicated"

      - alert: ChronikReplicasDamaged
        expr: chronik_replicas_damaged > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} corrupt replicas, which are offline"
          next: "chronikctl health; see the node's log for details"

      - alert: ChronikReplicasDiffer
        expr: sum(chronik_partitions_differing) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have replicas that differ, although their checksums are valid"
          next: "chronikctl health; chronikctl partition describe"

      - alert: ChronikRecordsRefused
        expr: chronik_records_refused == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is rejecting records: its disk is nearly full"
          next: "add disk space or remove other files; otherwise shorten the retention of topics, or delete topics or records"

      - alert: ChronikDiskFull
        expr: chronik_disk_free_bytes / chronik_disk_total_bytes < 0.05
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its fullest volume free"
          next: "shorten the retention of topics, move partitions away, or add disk space"

      - alert: ChronikDiskLow
        expr: chronik_disk_free_bytes / chronik_disk_total_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its fullest volume free"
          next: "chronikctl node list -o wide; chronikctl topic list"

      - alert: ChronikDiskFilling
        expr: max by (code) (chronik_health_finding{code="disk_filling"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node's disk will be full within six hours"
          next: "chronikctl health"

      - alert: ChronikVolumeFaulty
        expr: chronik_volume_state{state!="healthy"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The volume {{ $labels.volume }} of {{ $labels.instance }} has the state {{ $labels.state }}"
          next: "chronikctl health; check the mount, the disk and the kernel log"

      - alert: ChronikSegmentVolumeFull
        expr: chronik_volume_space_level{volume="segments"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The segment volume of {{ $labels.instance }} is nearly full, so its WAL volume fills up"
          next: "shorten the retention of topics, move partitions away, or enlarge the volume"

      - alert: ChronikCertificateExpiring
        expr: chronik_admin_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "a certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          next: "replace the configured certificate and key files; they are reloaded without a restart"

      - alert: ChronikFollowerBehind
        expr: max by (topic, partition, follower) (chronik_raft_follower_lag_ms) > 60000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.follower }} has been lagging in {{ $labels.topic }}-{{ $labels.partition }} for {{ $value }} ms"
          next: "chronikctl health; check that node's disk and network"

      - alert: ChronikLeadershipUnsteady
        expr: max by (topic, partition) (changes(chronik_raft_current_term[15m])) > 5 or on () max(chronik_raft_recent_term_changes) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.topic }}{{ $labels.topic }}-{{ $labels.partition }}{{ else }}a partition{{ end }} changed its term {{ $value }} times in 15 minutes"
          next: "chronikctl health; check the CPU usage and the network of its nodes"

      - alert: ChronikGroupBehind
        expr: max by (group, topic) (chronik_consumer_group_lag_seconds) > 900
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "group {{ $labels.group }} has a time lag of {{ $value | humanizeDuration }} in {{ $labels.topic }}"
          next: "chronikctl group list; chronikctl group describe {{ $labels.group }} names the partition that the group is stuck on"

      - alert: ChronikUnreadRecordsExpire
        expr: max by (group, topic) (chronik_consumer_group_expiring_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "retention will soon delete {{ $value }} records of {{ $labels.topic }} that group {{ $labels.group }} has not read"
          next: "chronikctl health; start the group's consumers, raise retention.ms of the topic, or delete the group if it is unused"

      - alert: ChronikPeerUnreachable
        expr: sum by (instance, peer) (rate(chronik_raft_rpc_errors_total[5m])) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Raft messages from {{ $labels.instance }} to node {{ $labels.peer }} are failing"
          next: "chronikctl node list; check the network between the two nodes"

      - alert: ChronikFlushSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(chronik_wal_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "p99 disk flush latency is {{ $value }} s on {{ $labels.instance }}"
          next: "check the disk's health and what else is using it"

      - alert: ChronikCommitSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(chronik_raft_commit_latency_ms_bucket[5m]))) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "p99 commit latency is {{ $value }} ms on {{ $labels.instance }}"
          next: "compare chronik_wal_fsync_seconds and chronik_raft_rpc_latency_ms across nodes to see whether the disk or the network is slow"

      - alert: ChronikNodeImpaired
        expr: chronik_node_impaired > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has a stalled, slow or unreadable disk or a blocked thread, or cannot reach a port of another node"
          next: "chronikctl health"

      - alert: ChronikLoginsFail
        expr: max by (code) (chronik_health_finding{code=~"token_keys_missing|certificate_expired"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Clients cannot connect or log in to a node: {{ $labels.code }}"
          next: "chronikctl health"

      - alert: ChronikClientsAffected
        expr: max by (code) (chronik_health_finding{code=~"listener_missing|token_keys_stale|certificate_unusable|stuck_groups|long_transactions|share_window_blocked|dead_letters_failing|limit_reached"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Some clients fail or make no progress, or soon will: {{ $labels.code }}"
          next: "chronikctl health"

      - alert: ChronikFaultToleranceReduced
        expr: max by (code) (chronik_health_finding{code=~"rack_tolerance_reduced|voter_unregistered"}) > 0
        for: 25m
        labels:
          severity: warning
        annotations:
          summary: "The cluster survives fewer failures than its layout allows: {{ $labels.code }}"
          next: "chronikctl health"

      - alert: ChronikTaskFailing
        expr: max by (code) (chronik_health_finding{code=~"task_failing|task_hung|node_panicked|invariant_violated"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Background work of a node keeps failing or hangs, or a node has met a bug: {{ $labels.code }}"
          next: "chronikctl health"

      - alert: ChronikNodeOverloaded
        expr: chronik_produce_overdue_batches > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} produced batches have waited more than 2 s for a quorum on {{ $labels.instance }}"
          next: "chronikctl health; check the CPU, disks and network of the replicas"

      - alert: ChronikNodesDisagree
        expr: max(chronik_cluster_nodes) != min(chronik_cluster_nodes)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "the nodes disagree on the number of cluster members"
          next: "chronikctl node list; an isolated node has stale metadata"

      - alert: ChronikUnsupportedRequests
        expr: sum by (api, version, client_id) (rate(chronik_kafka_unsupported_requests_total[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "client {{ $labels.client_id }} sends {{ $labels.api }} version {{ $labels.version }}, which is not supported"
          next: "upgrade the client, or raise the Kafka version that it is configured for"

      - alert: ChronikBackupBehind
        expr: chronik_archive_lag_seconds > 60 or chronik_archive_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is behind with archiving; retention is paused, so its disk will fill"
          next: "chronikctl backup status"

      - alert: ChronikArchiveIncomplete
        expr: chronik_archive_lost_records > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the object store has lost {{ $value }} records of tiered partitions that {{ $labels.instance }} leads"
          next: "chronikctl backup verify"

      - alert: ChronikStandbyBehind
        expr: chronik_standby_lag_seconds > 60 or chronik_standby_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "the standby node {{ $labels.instance }} is not keeping up with the source cluster"
          next: "chronikctl backup status"

      - alert: ChronikLinkBehind
        expr: chronik_link_lag_seconds > 300 or chronik_link_failing_partitions > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "link {{ $labels.link }} is not keeping up with its source on {{ $labels.instance }}"
          next: "chronikctl link list"

      - alert: ChronikLinkSourceWritten
        expr: chronik_link_source_written_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "promoted topics of link {{ $labels.link }} are still written to at the source"
          next: "chronikctl link list"
