"""The intended differences from Kafka, by their name in README.md or docs/applications/compatibility.md, which give the reasons.

Each pattern matches lines of the form `API vN case: title .path: Kafka value, Chronik value`.
"""

KNOWN: dict[str, list[str]] = {
    "client-metrics": [r"^GetTelemetrySubscriptions .*\.(subscription_id|accepted_compression_types|delta_temporality)"],
    "apis": [r"^ApiVersions .* \.(api_keys|finalized_features|supported_features)"],
    "leader-epoch": [
        r"^(ListOffsets|Metadata|Describe(TopicPartitions|ShareGroupOffsets)) .*\.leader_epoch: Kafka 0, Chronik 1$"
    ],
    "sequence-gap": [
        r"^Produce .*\.error_code: Kafka 45, Chronik 6$",
        r"^Produce .* (idempotence|random\d+): .*\.node_endpoints: Kafka None",
    ],
    "duplicate-time": [r"^Produce .* (transactions|random\d+): .*\.log_append_time_ms: Kafka 'start\+\d+', Chronik -1$"],
    "cut-off": [r"^Produce .*last message cut off .*\.error_code: Kafka 0, Chronik 87$"],
    "timestamp-type": [r"^Produce .*'LogAppendTime'\}, marked LogAppendTime .*\.error_code: Kafka 32, Chronik 0$"],
    "producer-epoch": [
        r"^(InitProducerId|Fetch) v\d+ random\d+: .*\.producer_epoch: ",
        r"^Fetch .*after WriteTxnMarkers .*\.producer_epoch: Kafka 0, Chronik 1$",
    ],
    "offset-order": [r"^OffsetFetch v\d+ random\d+: .*\.committed_offset: "],
    "stable-offset": [
        r"^Fetch v\d+ random\d+: .*\.last_stable_offset: Kafka (0, Chronik 2|12, Chronik 13)$",
        r"^ListOffsets v\d+ random0: step 8 .*\.offset: Kafka 0, Chronik 2$",
    ],
    "repeated-assignment": [
        r"^ConsumerGroupHeartbeat .*\.assignment: Kafka None, ",
        r"^StreamsGroupHeartbeat .*\.(active|standby|warmup)_tasks: Kafka None, ",
    ],
    "topology-sizes": [r"^StreamsGroupDescribe .*: after a (joins|has its tasks) .*_topics\.partitions: Kafka 0, Chronik 2$"],
    "former-member": [r"^ConsumerGroupHeartbeat .*epoch of a classic group \.error_code: Kafka 69, Chronik 25$"],
    "share-group-id": [r"^ShareGroupHeartbeat .*long group id \.error_code: Kafka 0, Chronik 24$"],
    "share-heartbeat": [r"^ShareGroupHeartbeat .*: first \.heartbeat_interval_ms: Kafka 5000, Chronik 500$"],
    "share-order": [r"^ShareAcknowledge .*out of order .*\.error_code: Kafka 42, Chronik 0$"],
    "share-start-offset": [r"^DescribeShareGroupOffsets .*\.start_offset: Kafka 1, Chronik [36]$"],
    "share-unknown-topic": [r"^ShareFetch .*absent topic \.error_code: Kafka -1, Chronik 0$"],
    "group-settings": [r"^IncrementalAlterConfigs .*short session .*\.error_code: Kafka 40, Chronik 0$"],
    "offsets-in-zookeeper": [r"^Offset(Commit|Fetch) v0 .*\.error_code: Kafka 35, "],
    "offsets-by-segment": [r"^ListOffsets v0 .*\.old_style_offsets: ", r"^ListOffsets v0 list_offsets: twice "],
    "topic-creation": [
        r"^Metadata .*created on demand \.topics\.error_code: Kafka 3, Chronik 0$",
        r"^CreateTopics .*no timeout \.topics\.error_code: Kafka 7, Chronik 0$",
    ],
    "unclean-election": [r"unclean\.leader\.election\.enable.*\.error_code: Kafka 0, Chronik 40$"],
    "lenient-settings": [r"(\{'segment\.bytes': '1000'\}|\{'retention\.ms': None\}) .*\.error_code: Kafka 40, Chronik 0$"],
    "broker-settings": [
        r"'1' \{'no\.such\.setting'.*\.error_code: Kafka 0, Chronik 42$",
        r"^AlterConfigs .*'' \{'log\.retention\.ms'.*\.error_code: Kafka 40, Chronik 0$",
        r"^ListConfigResources .*\[8\] ",
    ],
    "setting-descriptions": [
        r"^(CreateTopics|DescribeConfigs) .*\.(config_source|config_type|is_default|read_only|synonyms): ",
        r"^CreateTopics .*\.value: Kafka ' 1000 ', Chronik '1000'$",
        r"^DescribeConfigs .*listeners\]\.value: ",
        r"^DescribeConfigs .*broker '', all keys \.results\.configs\[min\.insync\.replicas\]: ",
        r"^DescribeConfigs v0 .*(Kafka None, .*|Chronik None|after\.max\.ms\]\.value: .*)$",
    ],
    "error-details": [
        r"^Fetch .*\.(high_watermark|last_stable_offset|log_start_offset): Kafka -1, ",
        r"^Fetch .*future epoch .*\.(node_endpoints|current_leader): Kafka None, ",
        r"^Produce .*\.log_start_offset: Kafka 0, Chronik -1$",
        r"^Produce .*from the future .*\.record_errors: ",
        r"^CreateTopics .*\.configs: Kafka \[\], Chronik None$",
        r"^ElectLeaders .*election_type=.* \.replica_election_results: .*, Chronik \[\]$",
        r"^CreateTopics v7 .*\.topic_id: Kafka 'id', Chronik 0$",
        r"^(ListOffsets .* twice|OffsetDelete .*) \.topics: ",
    ],
    "invalid-requests": [
        r"^(Fetch|ListOffsets) .*(max_bytes|isolation_level)=.*\.error_code: Kafka -1, Chronik 0$",
        r"^IncrementalAlterConfigs .*config_operation=.*\.error_code: Kafka -1, Chronik 42$",
        r"^(Create|Describe|Delete)Acls .*=0 : Kafka \{'connection': 'closed'\}",
        r"^OffsetForLeaderEpoch .*leader_epoch=-2 ",
        r"^InitProducerId .*=-2 \.error_code: Kafka 90, Chronik 42$",
        r"^DescribeClientQuotas .*entity_type=empty \.error_code: Kafka 42, Chronik 35$",
        r"^AlterClientQuotas .*entity=twice .*\.error_code: Kafka 0, Chronik 42$",
    ],
    "repeated-elements": [r"=twice [\w.]+: Kafka \[", r"/partition(s|_data)=none [\w.]+: Kafka \["],
    "storage": [r"^DescribeLogDirs .*\.partition_size: ", r"^DescribeQuorum .*\.(log_end_offset|high_watermark): "],
}
