"""The systems that are compared, by the names of the table."""

from chronikbench.systems.chronik import Chronik, ChronikPinned, ChronikThreads
from chronikbench.systems.encrypted import ChronikThreadsTls, ChronikTls, KafkaTls
from chronikbench.systems.kafka import Kafka, KafkaFsync, KafkaTuned

SYSTEMS = {system.name: system for system in (Chronik, ChronikPinned, ChronikThreads, Kafka, KafkaFsync, KafkaTuned, ChronikTls, ChronikThreadsTls, KafkaTls)}
