"""MQTT shards with authentication: the loss of a node disconnects only its share of the clients, and loses no message.

Sessions, retained messages and shared groups also survive a restore, a switchover and a failover.
"""

import sys
from collections import Counter
from itertools import cycle
from pathlib import Path

from backups import Operator
from mqtt.failover import SECONDS, Stream, connect, reconnecting
from mqtt.shards import (
    NAMESPACE,
    ROUTE,
    check_sessions,
    create_sessions,
    publish,
    read_figures,
    set_shards,
    wait_for_shards,
)
from region import until
from services.fixtures import Regions, Server, ThreeNodes, run_checks
from tokens import Keys

FOLDER = Path(sys.argv[1])
KEYS = Keys(FOLDER, "secret")
CONFIG = KEYS.config(FOLDER / "auth.toml")
STATE_TOPICS = ["__transaction_mqtt", *(f"__transaction_mqtt_shard_{index}" for index in (1, 2, 3))]
# One for each of the four shards.
MEMBERS = ["member-1", "member-0", "member-3", "member-5"]
# Three for each shard.
IDLE = [f"idle-{number}" for number in (0, 7, 9, 3, 5, 6, 1, 2, 8, 4, 11, 16)]


def hosts(cluster):
    return [cluster.owner(f"persistent://{NAMESPACE}/{topic}") for topic in STATE_TOPICS]


def divided(cluster, _servers):
    set_shards(cluster.any(), 4)
    assert len(set(hosts(cluster))) == 3, cluster.http("GET", ROUTE)["shards"]


def kill_one(cluster, shard):
    """Kills the host of a shard, while every node has clients of every shard."""
    before = hosts(cluster)
    victim, clients = before[shard], {}
    for node, client_id in zip(cycle(cluster.nodes), IDLE):
        client = connect(node, client_id)
        client.subscribe("broadcast")
        clients[client] = (node, node.http("GET", f"{ROUTE}/sessions/{client_id}")["shard"])
    assert len(set(clients.values())) == 12, "a node lacks a client of a shard"
    spared = [client for client, (node, own) in clients.items() if victim not in (node, before[own])]
    print(
        f"shards on nodes {[node.index for node in before]}; killing node {victim.index} spares {len(spared)} of {len(clients)}"
    )
    assert spared
    victim.kill()
    # This one is in flight while topics move.
    assert not spared[0].publish("broadcast", "during").is_failure
    for client in clients.keys() - spared:
        client.wait("DISCONNECT")
    wait_for_shards(cluster.any(), 4)
    assert not spared[-1].publish("broadcast", "after").is_failure
    for client in spared:
        assert client.take(1)[0].payload == b"during"
        while client.take(1)[0].payload != b"after":
            pass
        assert "DISCONNECT" not in client.responses
        client.close()
    victim.start()


def lost_nodes(cluster, _servers):
    nodes, jobs = cluster.nodes, []
    members = []
    for index, client_id in enumerate(MEMBERS):
        with connect(nodes[0], client_id, version=4, clean=False) as client:
            client.subscribe("$share/all/stream/2", 2)
        members.append(reconnecting(nodes[index % 3], client_id, on_message=lambda _c, _d, job: jobs.append(int(job.payload))))
    streams = [Stream(qos, *nodes[qos - 1 : qos + 1]) for qos in (1, 2)]
    # Shard 0 has the group's queue.
    for shard in (1, 0):
        for stream in streams:
            stream.await_progress(10)
        kill_one(cluster, shard)
    for stream in streams:
        stream.await_progress(10)
        stream.check()
    until("the group gets every message", lambda: len(set(jobs)) == streams[1].sent, SECONDS)
    assert len(jobs) == streams[1].sent, Counter(jobs).most_common(10)


def figures_follow_changes(cluster, _servers):
    with connect(cluster.nodes[0], "watcher") as watcher:
        before = int(read_figures(watcher)["messages/received"])
        with connect(cluster.nodes[1], "sender") as sender:
            sender.publish("counted")
        while (message := watcher.take(1)[0]).topic != "$SYS/broker/messages/received":
            assert message.topic != "$SYS/broker/version", "an unchanged figure was sent again"
        assert int(message.payload) > before


def restored(cluster, servers):
    source, target = cluster.any(), Server(FOLDER, "north", "--config", CONFIG)
    servers.append(target)
    target.token = source.token
    create_sessions(source)
    publish(source, "saved")
    Operator(cluster.nodes, f"{FOLDER}/backups", source.token).backup("--tenant", "public")
    Operator([target], f"{FOLDER}/backups", source.token).do("restore", "--existing", "replace")
    assert target.http("GET", f"{ROUTE}/shards") == 4
    wait_for_shards(target, 4)
    check_sessions(target, "saved")


def is_replicated(node):
    stats = [node.stats(f"persistent://{NAMESPACE}/{topic}") for topic in ("mqtt", *STATE_TOPICS)]
    is_routed = all(subscription["msgBacklog"] == 0 for subscription in stats[0]["subscriptions"].values())
    return is_routed and all([link["replicationBacklog"] for link in own["replication"].values()] == [0] for own in stats)


def switchover_and_failover(_cluster, servers):
    (FOLDER / "regions").mkdir()
    regions = Regions(FOLDER / "regions")
    east, west = regions.nodes
    servers += regions.nodes
    regions.geo("set-primary", "east")
    create_sessions(east)
    set_shards(east, 4)
    publish(east, "planned")
    regions.geo("switchover", "west", "--pause", "9s")
    wait_for_shards(west, 4)
    check_sessions(west, "planned")
    publish(west, "unplanned")
    until("east has everything", lambda: is_replicated(west))
    topic = f"persistent://{NAMESPACE}/mqtt"
    until("east has the positions", lambda: not any(own["msgBacklog"] for own in east.stats(topic)["subscriptions"].values()))
    west.kill()
    servers.remove(west)
    regions.geo("failover", "east")
    wait_for_shards(east, 4)
    check_sessions(east, "unplanned")


if __name__ == "__main__":
    three = ThreeNodes(FOLDER, extra=CONFIG.read_text())
    running = list(three.nodes)
    for one in running:
        one.token = KEYS.token("admin")
    run_checks([divided, figures_follow_changes, lost_nodes, restored, switchover_and_failover], running, three, running)
