"""Requests about client metrics."""

import uuid

from transcript import Client

# Kafka serves these always, and lists them only if it has a plug-in for client metrics.
UNLISTED = {"GetTelemetrySubscriptions": range(1), "PushTelemetry": range(1)}
SUBSCRIPTION = {"resource_type": 16, "resource_name": "all"}


def client_metrics(c: Client) -> None:
    if not c.versions("PushTelemetry"):
        return
    invalid = [("interval.ms", "soon"), ("interval.ms", "99"), ("match", "user=a"), ("match", "client_id=("), ("other", "1")]
    for name, value in [*invalid, ("metrics", "*"), ("interval.ms", "200000")]:
        c.ask(
            f"{name}={value}", "IncrementalAlterConfigs", resources=[SUBSCRIPTION | {"configs": [{"name": name, "value": value}]}]
        )
    c.settle()
    c.ask("a subscription", "DescribeConfigs", resources=[SUBSCRIPTION | {"configuration_keys": None}])
    c.ask("subscriptions", "ListConfigResources", 0)
    sequences: dict[str, list[dict[str, object]]] = {
        "too early": [{}, {}],
        "terminating": [{}, {"terminating": True}, {}],
        "no instance": [{"client_instance_id": uuid.UUID(int=0)}],
        "another subscription": [{"subscription_id": 1}],
        "unknown codec": [{"compression_type": 9}],
        "too large": [{"metrics": bytes(2 << 20)}],
    }
    for number, (title, pushes) in enumerate(sequences.items(), 100):
        instance = {"client_instance_id": uuid.UUID(int=number)}
        subscription = c.ask(title, "GetTelemetrySubscriptions", **instance)["subscription_id"]
        for index, fields in enumerate(pushes):
            c.ask(f"{title}, {index}", "PushTelemetry", **(instance | {"subscription_id": subscription, "metrics": b""} | fields))
