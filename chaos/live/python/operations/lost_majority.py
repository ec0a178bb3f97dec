"""A region loses its majority for good, and `cluster recover` restores it from the nodes that are left."""

import json
import os
import sys
from pathlib import Path

import pulsar
from cluster import Cluster
from kafka.kafka_clients import run_checks
from limbo import metric
from members import CONFIG, nodes, number, refused, votes
from operations.nodes import TOPICS, empty_disk, wait_until_ready
from region import QUIET, run, until
from workload import prepare

SINGLE_REPLICA = "public/single"


def recover(node, *flags, token=None):
    login = ["--auth-token", token] if token else []
    return run("admin", "--admin-url", f"http://{node.host}:{node.ports['http']}", *login, "cluster", "recover", *flags)


def publish(cluster, label):
    """Closing the client takes longer than the third replicas do, so a recovery must keep these messages."""
    client = cluster.client()
    for topic in TOPICS:
        producer = client.create_producer(topic)
        for index in range(20):
            producer.send(f"{label}-{index}".encode())
    client.close()
    published.extend(f"{label}-{index}".encode() for index in range(20))


def check_everything_is_kept(cluster):
    client = cluster.client()
    for topic in TOPICS:
        reader = client.create_reader(topic, pulsar.MessageId.earliest)
        assert [reader.read_next(60_000).data() for _ in published] == published, topic
        assert not reader.has_message_available()
    client.close()


def wait_until_repaired(cluster):
    wait_until_ready(cluster)
    until("three nodes vote", lambda: sum(votes(cluster, node) for node in nodes(cluster)) >= 3)
    until("a node may stop again", lambda: cluster.any().ask("GET", can_stop_path(cluster))[0] == 200, 120)


def can_stop_path(cluster):
    return f"/admin/v2/cluster/nodes/{min(nodes(cluster))}/can-stop"


def wait_for_waiting_node(node):
    def is_waiting():
        try:
            return "cluster recover" in node.ask("GET", "/readyz")[1]["reason"]
        except OSError:
            return False

    until("the node says that it has no majority", is_waiting)


def a_region_with_a_majority_is_not_recovered():
    three.nodes[2].kill()
    code, _, error = recover(three.nodes[0], "--accept-loss")
    assert code == 1 and "needs no recovery" in error, (code, error)
    three.nodes[2].start()
    wait_until_repaired(three)


def one_survivor_says_what_is_lost_and_asks_for_consent():
    three.http("PUT", f"/admin/v2/namespaces/{SINGLE_REPLICA}")
    policy = {"bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1}
    three.http("POST", f"/admin/v2/namespaces/{SINGLE_REPLICA}/persistence", policy)
    client = three.client()
    for topic in single_topics:
        client.subscribe(topic, "later").close()
        client.create_producer(topic).send(b"before")
        three.http("PUT", f"/admin/v2/{topic.replace('://', '/')}/unload?redirect=false")
    client.close()
    publish(three, "first")

    survivor, *lost = three.nodes
    lost_ids = sorted(number(three, node) for node in lost)
    for node in lost:
        node.kill()
    code, output, error = recover(survivor, "--dry-run", "-o", "json")
    assert code == 0, error
    report = json.loads(output)
    assert [node["id"] for node in report["lostNodes"]] == lost_ids and not report["recovered"], report
    losses = {topic["topic"]: topic for topic in report["topics"]}
    assert all(losses[topic]["lostEntries"] == 0 for topic in TOPICS if topic in losses), losses
    emptied_topics.update(topic for topic in single_topics if losses.get(topic, {}).get("lostEntries"))
    assert emptied_topics and emptied_topics != set(single_topics), losses

    code, _, error = recover(survivor)
    assert code != 0 and "--accept-loss" in error and "is given up" in error, (code, error)
    assert survivor.ask("GET", "/readyz")[0] == 503


def the_survivor_alone_confirms_nothing_with_one_replica():
    survivor = three.nodes[0]
    code, output, error = recover(survivor, "--accept-loss")
    assert code == 0 and "second node" in output, (code, output, error)
    assert len(nodes(three)) == 1
    three.http("PUT", "/admin/v2/namespaces/public/created-alone")

    client = pulsar.Client(f"pulsar://{survivor.host}:{survivor.ports['pulsar']}", operation_timeout_seconds=3, logger=QUIET)
    try:
        client.create_producer("public/created-alone/topic", send_timeout_millis=3_000).send(b"unsafe")
    except pulsar.PulsarException:
        return
    finally:
        client.close()
    raise AssertionError("a message got a receipt with a single replica")


def the_former_members_do_not_return_even_without_the_survivor():
    survivor, *lost = three.nodes
    for node in lost:
        node.launch()
    assert [node.process.wait(30) for node in lost] == [CONFIG, CONFIG]
    survivor.kill()
    for node in lost:
        refused(node, "recovered without this node", "empty data directory")
    survivor.start()


def new_nodes_join_and_all_that_the_survivor_had_is_served():
    for node in three.nodes[1:]:
        empty_disk(node)
        node.start()
    publish(three, "second")
    check_everything_is_kept(three)

    client = three.client()
    for topic in single_topics:
        client.create_producer(topic).send(b"after")
        reader = client.create_reader(topic, pulsar.MessageId.earliest)
        expected = [b"after"] if topic in emptied_topics else [b"before", b"after"]
        assert [reader.read_next(60_000).data() for _ in expected] == expected, topic
    client.close()
    wait_until_repaired(three)
    until("every entry has its replicas", lambda: metric(three.nodes, "meridian_under_replicated_entries") == 0, 120)


def a_survivor_that_restarts_without_a_majority_still_recovers_and_checks_credentials():
    *lost, survivor = three.nodes
    for node in three.nodes:
        node.kill()
    key = os.path.join(three.folder, "secret.key")
    assert run("token", "keygen", "--out", key)[0] == 0
    tokens = {role: run("token", "create", "--secret-key", key, "--subject", role)[1].strip() for role in ("admin", "guest")}
    config = Path(survivor.config)
    open_config = config.read_text()
    auth = 'authentication_enabled = true\nauthorization_enabled = true\nsuper_user_roles = ["admin"]'
    config.write_text(f'{open_config}\n[auth]\n{auth}\ntoken_secret_key = "{key}"\n')
    survivor.launch()
    for node in lost:
        empty_disk(node)
        node.launch()
    wait_for_waiting_node(survivor)

    assert survivor.ask("GET", "/admin/v2/cluster/recovery")[0] == 401
    status, refusal = survivor.ask("GET", "/admin/v2/cluster/recovery", token=tokens["guest"])
    assert status == 401 and "super user" in refusal["reason"], (status, refusal)
    code, _, error = recover(survivor, "--accept-loss", token=tokens["admin"])
    assert code == 0, error
    for node in three.nodes:
        node.ready()

    survivor.stop()
    config.write_text(open_config)
    survivor.start()
    publish(three, "third")
    check_everything_is_kept(three)
    three.stop()
    running_nodes.clear()


def two_of_five_recover_from_the_newer_log_while_the_others_are_only_frozen():
    five = Cluster(three.folder, "west", count=5, number=2, extra="watchdog_ms = 0")
    prepare(five)
    stale, current, *lost = five.nodes
    running_nodes.extend([stale, current])
    stale.kill()
    five.http("PUT", "/admin/v2/namespaces/public/created-late")
    current.http("GET", "/admin/v2/namespaces/public/created-late")
    for node in lost:
        node.freeze()
        node.unwell = True
    stale.launch()
    wait_for_waiting_node(stale)

    code, _, error = recover(stale, "--accept-loss")
    assert code == 0, error
    stale.ready()
    assert "public/created-late" in stale.http("GET", "/admin/v2/namespaces/public")

    for node in lost:
        node.thaw()
    assert [node.process.wait(60) for node in lost] == [CONFIG] * 3
    del five.nodes[2:]
    published.clear()
    publish(five, "alone")
    check_everything_is_kept(five)


if __name__ == "__main__":
    three = Cluster(os.path.abspath(sys.argv[1]))
    running_nodes = list(three.nodes)
    prepare(three)
    published = []
    single_topics = [f"persistent://{SINGLE_REPLICA}/topic-{index}" for index in range(40)]
    emptied_topics = set()
    checks = [
        a_region_with_a_majority_is_not_recovered,
        one_survivor_says_what_is_lost_and_asks_for_consent,
        the_survivor_alone_confirms_nothing_with_one_replica,
        the_former_members_do_not_return_even_without_the_survivor,
        new_nodes_join_and_all_that_the_survivor_had_is_served,
        a_survivor_that_restarts_without_a_majority_still_recovers_and_checks_credentials,
        two_of_five_recover_from_the_newer_log_while_the_others_are_only_frozen,
    ]
    run_checks(checks, running_nodes)
