# What an operator should know of at once. Every metric is described in docs/metrics.md; `next` says what to do first.
groups:
  - name: chronik
    rules:
      - alert: ChronikNodeDown
        expr: up{job="chronik"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          next: "chronikctl node list; start the node, or remove it if it will not come back"

      - alert: ChronikPartitionsLeaderless
        expr: max(chronik_partitions_leaderless) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader and serve nothing"
          next: "chronikctl partition list --state leaderless; start the nodes of their replicas"

      - alert: ChronikPartitionsUnderMinIsr
        expr: max(chronik_partitions_under_min_isr) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions refuse acks=all: fewer replicas are in sync than min.insync.replicas"
          next: "chronikctl partition list --state under-min-isr"

      - alert: ChronikPartitionsUnderReplicated
        expr: max(chronik_partitions_under_replicated) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have a replica that is not in sync"
          next: "chronikctl health; chronikctl partition list --state under-replicated"

      - alert: ChronikReplicasDamaged
        expr: chronik_replicas_damaged > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged replicas, which serve nothing"
          next: "chronikctl health; the node's log says what is damaged"

      - alert: ChronikReplicasDiffer
        expr: sum(chronik_partitions_differing) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have replicas that differ, although their checksums are right"
          next: "chronikctl health; chronikctl partition describe"

      - alert: ChronikRecordsRefused
        expr: chronik_records_refused == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} takes no records: its disk is nearly full"
          next: "delete topics or records, shorten the retention of topics, or give it more space"

      - alert: ChronikDiskFull
        expr: chronik_disk_free_bytes / chronik_disk_total_bytes < 0.05
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free"
          next: "shorten the retention of topics, move partitions away, or give it more space"

      - alert: ChronikDiskLow
        expr: chronik_disk_free_bytes / chronik_disk_total_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free"
          next: "chronikctl node list -o wide; chronikctl topic list"

      - alert: ChronikCertificateExpiring
        expr: chronik_admin_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "a certificate of {{ $labels.instance }} runs out in {{ $value | humanizeDuration }}"
          next: "put a new certificate and its key into the files that its configuration names; they are read without a restart"

      - alert: ChronikFollowerBehind
        expr: max by (topic, partition, follower) (chronik_raft_follower_lag_ms) > 60000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "node {{ $labels.follower }} has been behind in {{ $labels.topic }}-{{ $labels.partition }} for {{ $value }} ms"
          next: "chronikctl health; look at that node's disk and network"

      - alert: ChronikLeadershipUnsteady
        expr: max by (topic, partition) (changes(chronik_raft_current_term[15m])) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} changed its term {{ $value }} times in 15 minutes"
          next: "chronikctl health; look at the processor time and the network of its nodes"

      - alert: ChronikGroupBehind
        expr: max by (group, topic) (chronik_consumer_group_lag_seconds) > 900
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}"
          next: "chronikctl group describe {{ $labels.group }}; it names the partition that the group is stuck on"

      - alert: ChronikUnreadRecordsExpire
        expr: max by (group, topic) (chronik_consumer_group_expiring_records) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "retention deletes {{ $value }} records of {{ $labels.topic }} soon that group {{ $labels.group }} has not read"
          next: "chronikctl health; start the group's consumers, raise retention.ms of the topic, or delete the group if nobody needs it"

      - alert: ChronikPeerUnreachable
        expr: sum by (instance, peer) (rate(chronik_raft_rpc_errors_total[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Raft messages from {{ $labels.instance }} to node {{ $labels.peer }} fail"
          next: "chronikctl node list; look at the network between the two"

      - alert: ChronikFlushSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(chronik_wal_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "one flush to disk in a hundred takes more than {{ $value }} s on {{ $labels.instance }}"
          next: "look at what else uses that disk, and at its health"

      - alert: ChronikCommitSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(chronik_raft_commit_latency_ms_bucket[5m]))) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "one commit in a hundred takes more than {{ $value }} ms on {{ $labels.instance }}"
          next: "compare chronik_wal_fsync_seconds and chronik_raft_rpc_latency_ms of the nodes: disk, or network"

      - alert: ChronikNodesDisagree
        expr: max(chronik_cluster_nodes) != min(chronik_cluster_nodes)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "the nodes know different numbers of members"
          next: "chronikctl node list; a node that is cut off knows nothing new"

      - alert: ChronikUnsupportedRequests
        expr: sum by (api, version, client_id) (rate(chronik_kafka_unsupported_requests_total[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "client {{ $labels.client_id }} sends {{ $labels.api }} version {{ $labels.version }}, which is not served"
          next: "upgrade the client, or raise the Kafka version that it is configured for"

      - alert: ChronikBackupBehind
        expr: chronik_archive_lag_seconds > 60 or chronik_archive_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not archive all records; retention waits, so its disk will fill"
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
          summary: "the standby node {{ $labels.instance }} does not follow the other cluster"
          next: "chronikctl backup status"
