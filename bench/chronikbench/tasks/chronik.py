"""The tasks with `chronikctl`."""

import pathlib

from chronikbench.systems.chronik import Chronik
from chronikbench.tasks import stage
from chronikbench.tasks.shell import Shell

from node import PEER_SERVICES


class ChronikOperator:
    """One who has `chronikctl` and a context for the cluster (here by variables)."""

    cluster_class = Chronik

    def __init__(self, cluster):
        self.cluster = cluster
        self.ctl = pathlib.Path(cluster.options.ctl)
        admin = ",".join(f"http://{node.at('admin')}" for node in cluster.nodes)
        self.environment = cluster.nodes[0].environment() | {"CHRONIK_ADMIN_URL": admin}

    def shell(self):
        return Shell(self.cluster.directory, self.environment)

    def group_lag(self, shell):
        told = shell.run(self.ctl, "group", "describe", stage.GROUP)
        assert str(stage.RECORDS - stage.RECORDS // 2) in told, told

    def move_leader(self, shell, to):
        shell.run(self.ctl, "partition", "transfer-leader", f"{stage.TOPIC}-0", "--to", to, "--yes")
        shell.until(lambda: stage.leader(self.cluster, 0) == to, f"node {to} leads {stage.TOPIC}-0")

    def drain(self, shell, node_id):
        shell.run(self.ctl, "node", "drain", node_id, "--yes")
        shell.until(lambda: stage.leads_nothing(self.cluster, node_id), f"node {node_id} leads nothing")

    def undrain(self, node_id):
        self.shell().run(self.ctl, "node", "undrain", node_id, "--yes")

    def who_changed_what(self, shell):
        told = shell.run(self.ctl, "audit")
        assert "partition.transfer" in told or "leader" in told, told

    def why_empty(self, shell):
        told = shell.run(self.ctl, "why", stage.EMPTY)
        assert "records deleted" in told and "User:ANONYMOUS" in told, told

    def wait_informed(self):
        """What clients do again and again, such as deleting records, is told once a minute."""
        shell = self.shell()
        shell.until(lambda: "records deleted" in shell.run(self.ctl, "why", stage.EMPTY), "the deletion is told")

    def may_stop(self, shell, node_id):
        told = shell.run(self.ctl, "node", "can-stop", node_id, "--wait")
        assert "can be stopped" in told or "may be stopped" in told, told

    def who_reads(self, shell):
        told = shell.run(self.ctl, "topic", "clients", stage.TOPIC)
        assert stage.READER in told, told

    def what_would_go(self, shell):
        told = shell.run(self.ctl, "topic", "delete", stage.TOPIC, "--dry-run")
        assert stage.GROUP in told and "records" in told, told

    def unhealthy(self, shell):
        # It ends with 10 where something is wrong, which is the answer.
        told = shell.run("sh", "-c", f"'{self.ctl}' health || [ $? = 10 ]")
        assert "node_down" in told, told

    def lagging(self, shell):
        told = shell.run(self.ctl, "partition", "list", "--topic", stage.TOPIC, "--sort", "lag")
        assert f"{stage.TOPIC}" in told, told

    def replace(self, shell, dead, new_id):
        new = self.cluster.make_node(new_id)
        new.write_config([*self.cluster.nodes, new])
        shell.files += 1  # its configuration
        where = [option for service in PEER_SERVICES for option in (f"--{service}", new.at(service))]
        shell.run(self.ctl, "add-node", new_id, *where, "--admin-addr", new.at("admin"))
        new.start()
        shell.until(lambda: new_id in stage.brokers(self.cluster), f"node {new_id} has joined")
        shell.run(self.ctl, "remove-node", dead.id, "--force", "--yes")
        self.cluster.nodes.append(new)
        ids = {node.id for node in self.cluster.nodes if node is not dead}
        shell.until(lambda: stage.lives_on(self.cluster, ids), f"all replicas are in sync on {ids}")
