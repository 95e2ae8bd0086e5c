"""The screens of a migration by a cluster link."""

import checker
import cluster as clusters
import linking
import wire
from sessions import ask, keep, keep_soon, literals, prompt, session
from waiting import until

COMMANDS = ("create", "list", "describe", "alter", "pause", "resume", "verify", "promote", "reattach", "delete")


@session(*(f"link {command}" for command in COMMANDS))
def test_a_migration_at_the_terminal(tmp_path):
    with (
        clusters.Cluster(1, settings=clusters.UNHURRIED, first_id=9, threads=2) as source,
        clusters.Cluster(1, settings=clusters.UNHURRIED, threads=2) as cluster,
        prompt(cluster, tmp_path) as terminal,
    ):
        known = literals(cluster, tmp_path, source.nodes) | {source.nodes[0].identity()["cluster_id"]: "<id>"}

        def type_in(command, *arguments):
            keep(f"link {command}", [terminal.run(f"chronikctl link {command} {rest}") for rest in arguments], known)

        def is_copied():
            described = linking.ctl(cluster, "link", "describe", "old")
            return described["link"].get("lag_records") == 0 and described["groups"] == 1

        def is_ready():
            return cluster.nodes[0].ctl("link", "promote", "orders", "--dry-run").returncode == 0

        for side, topic in ((source, "orders"), (source, "payments"), (cluster, "payments")):
            checker.create(side, topic, 1, 1)
        linking.send(linking.producer_of(source), "orders", range(100))
        linking.commit(source, "billing", "orders", 40)

        type_in("create", f"old --bootstrap {source.bootstrap} --dry-run", f"old --bootstrap {source.bootstrap}")
        until(is_copied, "the records and the offset are copied", linking.SECONDS)
        keep_soon("link list", lambda: [ask(terminal, "link list")], known)
        keep_soon(
            "link describe", lambda: [ask(terminal, "link describe old"), terminal.run("chronikctl link describe odl")], known
        )
        type_in("verify", "old", "old --topic orders")
        until(is_ready, "the leader has checked the source", linking.SECONDS)
        type_in("pause", "old")
        assert "lag_records" not in linking.ctl(cluster, "link", "describe", "old")["link"]
        refused = terminal.run("chronikctl link promote orders --yes")
        type_in("resume", "old")
        type_in("alter", "old --rate 50MiB")
        until(is_ready, "the link has resumed", linking.SECONDS)
        promoted = [terminal.run(f"chronikctl link promote orders {flag}") for flag in ("--dry-run", "--yes")]
        keep("link promote", [refused, *promoted], known)
        linking.append(cluster.bootstrap, "orders", wire.record_batch([b"rehearsal"]))
        type_in("reattach", "old payments --yes", "old orders --yes")
        until(is_ready, "the topic is copied again", linking.SECONDS)
        linking.ctl(cluster, "link", "promote", "orders", "--yes")
        type_in("delete", "old --yes")
