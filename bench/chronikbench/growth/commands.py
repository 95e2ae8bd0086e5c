"""The commands of chronikctl, from its help."""

import re
from collections.abc import Iterator, Sequence

from chronikbench.growth import objects as o
from chronikbench.growth.cases import Case, Step, Table
from chronikbench.growth.stage import Stage

# isort: split
from waiting import Failed

JOINING = "5 --kafka $closed1 --wal $closed2 --raft $closed3 --dry-run"
READS = """
acl check --principal User:alice --operation read --topic orders
acl list
acl list --topic topic-0
apply -f cluster.yaml --dry-run
assess --bootstrap $bootstrap
audit
backup list
backup status
backup verify
backup verify orders
backup verify wide
client list
config list
config view 2
debug bundle --file $new.tar.gz
diff -f cluster.yaml
doctor
events
export
group describe billing
group describe wide-readers
group list
health
key list
link describe old
link list
link promote copied --dry-run
link reattach old promoted --dry-run
link verify old
node can-stop 2
node describe 2
node drain 2 --dry-run
node list
node undrain 2 --dry-run
operation list
operation show $operation
operation watch $operation
partition describe orders-3
partition list
quota list
raft describe orders-3
raft list
rebalance --dry-run
recover
restart-plan
restore orders --as $new --dry-run
restore wide --as $new --dry-run
schema check invoices-value --file next.avsc
schema check wide-value --file next.avsc
schema diff invoices-value
schema list
schema list invoices-value
schema show --id $schema_id
schema show invoices-value
schema usage invoices
schema usage wide
status
top --once
topic clients orders
topic consume invoices
topic consume orders --last 10
topic consume wide
topic describe orders
topic describe wide
topic list
topic search orders --key order-17
topic search wide --text declined
traffic
transaction list
user describe alice
user list
version
why topic orders
"""
Change = tuple[str, Sequence[Step], Sequence[Step]]
# A command, the steps before it, and those after it.
CHANGES: list[Change] = [
    ("acl create --principal User:$new --operation read --topic orders --yes", [], [o.NO_ACL]),
    ("acl delete --principal User:$new --yes", [o.ACL], []),
    (f"add-node {JOINING}", [], []),
    (f"node add {JOINING}", [], []),
    ("config set replica_move_rate=200MiB --yes", [], [o.NO_SETTING]),
    ("config unset replica_move_rate --yes", [o.SETTING], []),
    ("group alter $new --set share.retry.backoff.ms=10s --yes", [], []),
    ("group copy-offsets billing $new --yes", [], []),
    ("group delete $new --yes", [o.GROUP], []),
    ("group delete-offsets $new --topic orders --yes", [o.GROUP], []),
    ("group discarded $new", [o.empty_share_group], []),
    ("group pause $new --yes", [o.share_member], [o.no_share_member]),
    ("group redeliver $new --yes", [o.empty_share_group], []),
    ("group reset-offsets $new --to-earliest --yes", [o.GROUP], []),
    ("group resume $new --yes", [o.share_member, o.PAUSED_GROUP], [o.no_share_member]),
    ("group skip $new orders-3 --through 7 --dry-run", [o.member], [o.no_member]),
    ("key create $new --role read", [], []),
    ("key describe $key", [o.key], ["DELETE keys/$key {}"]),
    ("key revoke $key --yes", [o.key], []),
    ("link alter $new --rate 200MiB --yes", [o.LINK], [o.NO_LINK]),
    ("link create $new --bootstrap $source --topics $new --dry-run", [], []),
    ("link delete $new --yes", [o.LINK], []),
    ("link pause $new --yes", [o.LINK], [o.NO_LINK]),
    ("link resume $new --yes", [o.LINK, o.PAUSED_LINK], [o.NO_LINK]),
    ("node remove 4 --dry-run", [], []),
    ("node scale-down 4 --dry-run", [], []),
    ("remove-node 4 --dry-run", [], []),
    ("partition move $new-0 --replicas 1,2,3 --dry-run", [o.topic], []),
    ("partition transfer-leader $new-0 --to $follower --yes", [o.topic], []),
    ("quota delete --user $new --yes", [o.QUOTA], []),
    ("quota set --user $new producer_byte_rate=10MB --yes", [], [o.NO_QUOTA]),
    ("schema alter $new-value --compatibility FULL --yes", [o.SUBJECT], [o.NO_SUBJECT]),
    ("schema delete $new-value --permanent --yes", [o.topic, o.SUBJECT], []),
    ("schema delete $new-value --yes", [o.SUBJECT], [o.NO_SUBJECT]),
    ("schema register $new-value --file next.avsc --yes", [o.topic, o.SUBJECT], [o.NO_SUBJECT]),
    ("topic alter $new --partitions 2 --yes", [o.topic], []),
    ("topic alter $new --set retention.ms=1d --yes", [o.topic], []),
    ("topic create $new --partitions 1", [], []),
    ("topic delete $new --yes", [o.topic], []),
    ("topic produce $new --key-separator : --file lines.txt --yes", [o.topic], []),
    ("topic purge $new --dry-run", [o.topic, o.NO_TOPIC], []),
    ("topic trim $new --before-offset 5 --yes", [o.topic], []),
    ("topic undelete $new --yes", [o.topic, o.NO_TOPIC], []),
    ("transaction abort $new --yes", [o.transaction], []),
    ("undo $audit --yes", [o.topic, o.ALTERED_TOPIC], []),
    ("user create $new", [], [o.NO_USER]),
    ("user delete $new --yes", [o.USER], []),
    ("user password $new --yes", [o.USER], [o.NO_USER]),
]
OMISSIONS = {
    "It sends no request to a cluster": [
        *("cert create", "cert renew", "config create", "completions"),
        *(f"context {verb}" for verb in ("add", "list", "login", "logout", "remove", "show", "use")),
    ],
    "It starts a cluster of its own": ["demo"],
    "It needs a standby, or an archive with a second history": ["promote", "backup abandon", "backup resume", "backup unfence"],
    "It needs a failed node": ["node replace"],
    "It needs a running operation, which would disturb the other cases": ["operation cancel"],
    "It needs a transaction that a recovery has left incomplete": ["transaction acknowledge"],
}


def tree(stage: Stage, *words: str) -> Iterator[str]:
    """The commands below these words that have no subcommands."""
    done = stage.command([*words, "--help"])
    if done.returncode:
        raise Failed(f"chronikctl {' '.join(words)} --help failed: {done.stderr}")
    sections = re.findall(r"^(?:[A-Z][\w ]* c|C)ommands:\n((?: .*\n)*)", done.stdout, re.MULTILINE)
    names = [name for name in re.findall(r"^  (\S+)", "".join(sections), re.MULTILINE) if name != "help"]
    if not names:
        yield " ".join(words)
    for name in names:
        yield from tree(stage, *words, name)


def table(stage: Stage) -> Table:
    commands = set(tree(stage))

    def case(line: str, before: Sequence[Step] = (), after: Sequence[Step] = ()) -> Case:
        command = next((name for name in commands if f"{line} ".startswith(f"{name} ")), line)
        return Case(command, f"chronikctl {line}", line, before, after)

    cases = [*map(case, READS.strip().splitlines()), *(case(*change) for change in CHANGES)]
    return Table(commands, cases, {name: reason for reason, names in OMISSIONS.items() for name in names})
