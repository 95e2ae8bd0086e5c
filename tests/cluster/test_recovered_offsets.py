"""A group whose offset is beyond the end of a recovered log gets the records that are written at the lost offsets."""

import cluster as clusters
import pytest
import queues
from confluent_kafka.admin import AdminClient, NewTopic
from linking import commit, ctl
from waiting import until


@pytest.mark.kills
def test_a_group_continues_at_the_end_of_the_recovered_log(topic):
    with clusters.Cluster(3, settings={"broker": {"offsets_topic_num_partitions": 1}}) as cluster:
        node, lost = cluster.node(1), cluster.node(3)
        client = {"bootstrap.servers": node.address}
        admin = AdminClient(client)
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[[3, 2]])])[topic].result(30)
        queues.produce(client, topic, ["kept"] * 3)
        commit(cluster, "readers", topic, 8)
        lost.kill()
        cluster.nodes.remove(lost)
        cluster.removed.append(lost)
        until(lambda: topic in node.ctl("recover", "--lost", 3, "-o", "json").stdout, "the partition has lost its majority", 60)
        ctl(cluster, "recover", "--lost", 3, "--accept-loss", "--yes")
        cluster.wait_settled()
        queues.produce(client, topic, ["new"] * 10)
        (position,) = ctl(cluster, "group", "describe", "readers")["partitions"]
        assert (position["committed"], position["lag"]) == (3, 10)
