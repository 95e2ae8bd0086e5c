"""Steps that create the object `$new` before a case, or remove it afterwards."""

import json
import uuid

from chronikbench.growth.stage import SECONDS, Stage, acl, schema

# isort: split
import wire
from consumer_cases import joining
from definitions import Message
from waiting import until

REJECT = 3

GROUP = 'POST groups/$new/reset-offsets {"topics": ["orders"], "to": {"offset": 2}}'
USER, NO_USER = 'POST users {"name": "$new"}', "DELETE users/$new {}"
ACL = "POST acls " + json.dumps({"acls": [acl("User:$new", "topic", "orders")]})
NO_ACL = 'DELETE acls {"filters": [{"principal": "User:$new"}]}'
QUOTA = 'PATCH quotas {"entity": {"user": "$new"}, "limits": {"producer_byte_rate": 1048576}}'
NO_QUOTA = 'DELETE quotas {"entity": {"user": "$new"}}'
SETTING = 'PATCH settings {"settings": {"replica_move_rate": "200MiB"}}'
NO_SETTING = 'PATCH settings {"settings": {"replica_move_rate": null}}'
LINK = 'POST links {"name": "$new", "connection": {"bootstrap": ["$source"]}, "topics": ["$new"], "groups": []}'
NO_LINK = "DELETE links/$new {}"
PAUSED_LINK = "POST links/$new/pause {}"
NO_TOPIC = "DELETE topics/$new {}"
ALTERED_TOPIC = 'PATCH topics/$new {"config": {"retention.ms": "86400000"}}'
PAUSED_GROUP = "POST groups/$new/pause {}"
SUBJECT = "POST schemas/register " + json.dumps(schema("$new-value", 1))
NO_SUBJECT = 'POST schemas/delete {"subject": "$new-value", "permanent": true}'
NO_TRANSACTION = 'POST transactions/abort {"transactional_id": "$new"}'


def topic(stage: Stage) -> None:
    """One partition with ten records. `$follower` is a node that follows it."""
    stage.create_topics({stage.new: 1})
    path = f"partitions/{stage.new}/0"
    view = until(lambda: (it := stage.request("GET", path))["state"] == "healthy" and it, "a new topic is in sync", SECONDS)
    stage.variables["follower"] = str(next(node for node in view["replicas"] if node != view["leader"]))
    stage.request("POST", f"topics/{stage.new}/records/write", {"partition": 0, "records": [{"value": "paid"}] * 10})


def key(stage: Stage) -> None:
    """`$key` is its id."""
    stage.variables["key"] = stage.request("POST", "keys", {"name": stage.new, "role": "read"})["id"]


def member(stage: Stage) -> None:
    """A group of the consumer protocol, whose one member reads `orders`."""
    stage.run(GROUP)
    stage.kafka("ConsumerGroupHeartbeat", **joining(stage.new, "a", "orders"))


def no_member(stage: Stage) -> None:
    stage.kafka("ConsumerGroupHeartbeat", group_id=stage.new, member_id="a", member_epoch=-1)


def share_member(stage: Stage) -> None:
    """A share group, whose one member reads `orders` from its beginning."""
    stage.run('PATCH groups/$new {"config": {"share.auto.offset.reset": "earliest"}}')
    join = joining(stage.new, "a", "orders")
    until(lambda: (stage.kafka("ShareGroupHeartbeat", **join)["assignment"] or {}).get("topic_partitions"), "an assignment")


def share_session(stage: Stage, epoch: int, *batches: Message) -> Message:
    """The fields of a ShareFetch or a ShareAcknowledge in orders-0."""
    partitions = [{"partition_index": 0, "acknowledgement_batches": list(batches)}]
    limits = {"max_wait_ms": 5000, "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 10, "batch_size": 10}
    session = {"group_id": stage.new, "member_id": "a", "share_session_epoch": epoch}
    return session | limits | {"topics": [stage.named("orders") | {"partitions": partitions}]}


def acquired_records(stage: Stage) -> None:
    share_member(stage)
    stage.kafka("ShareFetch", **share_session(stage, 0))


def rejection(stage: Stage) -> Message:
    return share_session(stage, 1, {"first_offset": 0, "last_offset": 0, "acknowledge_types": [REJECT]})


def discarded_record(stage: Stage) -> None:
    acquired_records(stage)
    stage.kafka("ShareAcknowledge", **rejection(stage))


def no_share_member(stage: Stage) -> None:
    stage.kafka("ShareGroupHeartbeat", group_id=stage.new, member_id="a", member_epoch=-1)


def empty_share_group(stage: Stage) -> None:
    discarded_record(stage)
    stage.kafka("ShareAcknowledge", **share_session(stage, -1) | {"topics": []})
    no_share_member(stage)


def producer(stage: Stage) -> Message:
    """The fields that name a new transactional producer."""
    fields = {"transactional_id": stage.new, "transaction_timeout_ms": 60_000, "producer_id": -1, "producer_epoch": -1}
    response = stage.kafka("InitProducerId", **fields)
    return {"transactional_id": stage.new} | {name: response[name] for name in ("producer_id", "producer_epoch")}


def transaction(stage: Stage) -> Message:
    """Writes a record to orders-0 in a transaction, and returns its producer."""
    fields = producer(stage)
    batch = wire.record_batch([b"{}"], producer=(fields["producer_id"], fields["producer_epoch"], 0), transactional=True)
    stage.kafka("Produce", **production(stage, batch) | {"transactional_id": stage.new})
    return fields


def production(stage: Stage, batch: bytes) -> Message:
    topics = [stage.named("orders") | {"partition_data": [{"index": 0, "records": batch}]}]
    return {"transactional_id": None, "acks": -1, "timeout_ms": 30_000, "topic_data": topics}


def telemetry_client(stage: Stage) -> Message:
    instance = {"client_instance_id": uuid.uuid4()}
    return instance | {"subscription_id": stage.kafka("GetTelemetrySubscriptions", **instance)["subscription_id"]}
