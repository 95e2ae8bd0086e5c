"""The routes of the admin API, from the OpenAPI document that a node serves, which is docs/openapi.json.

A read, and a change whose example is a dry run, have a case by default. Every other route needs an entry here.
"""

import dataclasses
import json
import re
from collections.abc import Sequence
from typing import Any

from chronikbench.growth import objects as o
from chronikbench.growth.cases import Case, Step, Table
from chronikbench.growth.stage import Stage, acl, schema

PARAMETERS = {"topic": "orders", "partition": "0", "offset": "0", "group": "billing", "name": "orders-0", "object": "orders"}
PARAMETERS |= {"link": "old", "user": "alice", "id": "2"}
REAL: dict[str, Any] = {"dry_run": False}
DRY: dict[str, Any] = {"dry_run": True}


@dataclasses.dataclass(frozen=True)
class Request:
    """How a case differs from the example. `name` replaces the first parameter of the path."""

    name: str = ""
    body: dict[str, Any] = dataclasses.field(default_factory=dict)
    before: Sequence[Step] = ()
    after: Sequence[Step] = ()
    query: str = ""


def new(*before: Step, after: Sequence[Step] = (), **body: Any) -> Request:
    """A real change of the object `$new`."""
    return Request("$new", REAL | body, before, after)


JOINING = {"node_id": 5, "kafka_addr": "$closed1", "wal_addr": "$closed2", "raft_addr": "$closed3"}
REQUESTS = {
    "POST /admin/add-node": Request(body=DRY | JOINING),
    "DELETE acls": new(o.ACL, filters=[{"principal": "User:$new"}]),
    "POST acls": new(after=[o.NO_ACL], acls=[acl("User:$new", "topic", "orders")]),
    "GET acls/check": Request(query="principal=User:alice&operation=read&resource_type=topic&name=orders"),
    "POST audit-entries/{id}/undo": Request("$audit", REAL, [o.topic, o.ALTERED_TOPIC]),
    "GET can-stop": Request(query="nodes=2"),
    "POST dependants": Request(body={"delete_topics": ["topic-0"]}),
    "GET erasures/{topic}": Request("$new", before=[o.topic, o.NO_TOPIC, "POST erasures/$new {}"]),
    "POST erasures/{topic}": Request("$new", before=[o.topic, o.NO_TOPIC]),
    "DELETE groups/{group}": new(o.GROUP),
    "PATCH groups/{group}": new(),
    "POST groups/{group}/copy-offsets": new(source="billing"),
    "POST groups/{group}/delete-offsets": new(o.GROUP),
    "GET groups/{group}/discarded": Request("$new", before=[o.empty_share_group]),
    "GET groups/{group}/pause": Request("$new", before=[o.share_member], after=[o.no_share_member]),
    "POST groups/{group}/pause": new(o.share_member, after=[o.no_share_member]),
    "POST groups/{group}/redeliver": new(o.empty_share_group, filter={"topic": "orders"}),
    "POST groups/{group}/redeliver-offsets": new(o.empty_share_group, topic="orders", offsets=[0]),
    "POST groups/{group}/reset-live-offsets": Request("$new", before=[o.member], after=[o.no_member]),
    "POST groups/{group}/reset-offsets": new(o.GROUP),
    "POST groups/{group}/resume": new(o.share_member, o.PAUSED_GROUP, after=[o.no_share_member]),
    "GET groups/{group}/schema-stops": Request("accounting"),
    "POST groups/{group}/skip": Request("$new", before=[o.member], after=[o.no_member]),
    "POST keys": new(name="$new"),
    "DELETE keys/{id}": Request("$key", before=[o.key]),
    "POST link-promotions": Request(body={"topics": ["copied"]}),
    "POST links": new(after=[o.NO_LINK], name="$new", connection={"bootstrap": ["$source"]}, topics=["$new"], groups=[]),
    "DELETE links/{link}": new(o.LINK),
    "PATCH links/{link}": new(o.LINK, after=[o.NO_LINK]),
    "POST links/{link}/compare": Request(body={"topics": ["copied"]}),
    "POST links/{link}/pause": new(o.LINK, after=[o.NO_LINK]),
    "POST links/{link}/reattach": Request(body={"topics": ["promoted"]}),
    "POST links/{link}/resume": new(o.LINK, o.PAUSED_LINK, after=[o.NO_LINK]),
    "GET operations/{id}": Request("$operation"),
    "POST partitions/{topic}/{partition}/leader": new(o.topic, to=None),
    "DELETE quotas": new(o.QUOTA, entity={"user": "$new"}),
    "PATCH quotas": new(after=[o.NO_QUOTA], entity={"user": "$new"}),
    "POST recovery": Request(body={"lost": []}),
    "POST restore": Request(body={"at_ms": None}),
    "POST schemas/alter": new(o.SUBJECT, after=[o.NO_SUBJECT], subject="$new-value"),
    "POST schemas/check": Request(body={"schemas": [schema("invoices-value", 3)]}),
    "POST schemas/delete": new(o.topic, o.SUBJECT, subject="$new-value", version=None, permanent=True),
    "POST schemas/register": new(o.topic, o.SUBJECT, after=[o.NO_SUBJECT], **schema("$new-value", 2)),
    "PATCH settings": new(after=[o.NO_SETTING], node_id=None, settings={"replica_move_rate": "200MiB"}),
    "POST topics": new(topic="$new"),
    "DELETE topics/{topic}": new(o.topic),
    "PATCH topics/{topic}": new(o.topic, partitions=None),
    "POST topics/{topic}/records/batches": Request(),
    "POST topics/{topic}/records/offsets": Request(),
    "POST topics/{topic}/records/partitioning": Request(),
    "POST topics/{topic}/records/read": Request(),
    "POST topics/{topic}/records/write": Request(),
    "GET topics/{topic}/schemas": Request("invoices"),
    "POST topics/{topic}/trim": new(o.topic, before_offset=5),
    "POST topics/{topic}/undelete": new(o.topic, o.NO_TOPIC, new_name=None),
    "POST topics/{topic}/verify-link": Request("copied"),
    "POST transactions/abort": new(o.transaction, transactional_id="$new"),
    "POST users": new(after=[o.NO_USER], name="$new"),
    "DELETE users/{user}": new(o.USER),
    "PUT users/{user}/password": new(o.USER, after=[o.NO_USER]),
}
OMISSIONS = {
    "It needs a standby, or an archive with a second history": [
        *("POST promote", "POST backup/resume", "POST backup/unfence", "POST backup/timelines/{timeline}/abandon")
    ],
    "It needs a failed node": ["POST nodes/{id}/replacement"],
    "It needs a running operation, which would disturb the other cases": ["POST operations/{id}/cancel"],
    "It needs a transaction that a recovery has left incomplete": ["POST transactions/acknowledge"],
    "It needs dead letters": ["POST groups/{group}/redeliver-letters"],
}


def local(value: Any) -> Any:
    """Replaces the addresses in an example, because a node may connect to them."""
    if isinstance(value, dict):
        return {name: local(item) for name, item in value.items()}
    if isinstance(value, list):
        return [local(item) for item in value]
    return "$closed1" if isinstance(value, str) and re.search(r":\d+$|://", value) else value


def case(route: str, example: dict[str, Any] | None, request: Request) -> Case | None:
    """None if a parameter of the path has no value."""
    path = re.sub(r"{\w+}", lambda found: request.name or found[0], route, count=1)
    path = re.sub(r"{(\w+)}", lambda found: PARAMETERS.get(found[1], found[0]), path)
    if "{" in path:
        return None
    line, title = f"{path}?{request.query}".rstrip("?"), route
    if example is not None:
        body = {name: value for name, value in (local(example) | request.body).items() if value is not None}
        line, title = f"{line} {json.dumps(body)}", route + " (dry run)" * bool(body.get("dry_run"))
    return Case(route, title, line, request.before, request.after, is_read=route.startswith("GET "))


def table(document: dict[str, Any]) -> Table:
    omissions = {route: reason for reason, routes in OMISSIONS.items() for route in routes}
    examples = {
        f"{method.upper()} {path.removeprefix('/admin/v1/')}": (
            operation["requestBody"]["content"]["application/json"]["example"] if "requestBody" in operation else None
        )
        for path, methods in document["paths"].items()
        for method, operation in methods.items()
    }
    harmless = [route for route, example in examples.items() if route.startswith("GET ") or (example or {}).get("dry_run")]
    requests = {route: Request() for route in harmless if route not in omissions} | REQUESTS
    cases = [case(route, examples.get(route), request) for route, request in requests.items()]
    return Table(set(examples), [it for it in cases if it], omissions)


def served_table(stage: Stage) -> Table:
    return table(stage.request("GET", "openapi.json"))
