"""The queues of offline MQTT sessions wait on disk, and arrive whole after a kill, a move, more shards and a failover."""

import sys
from pathlib import Path
from typing import Any

from mqtt.failover import SECONDS, can_publish
from mqtt.shards import METERS, ROUTE, session, set_shards
from region import until
from services.fixtures import Mqtt, Regions, Server, ThreeNodes, run_checks

TOPIC = "firmware"
STATE = "persistent://public/default/__transaction_mqtt"
MESSAGE_BYTES = 30_000
MEMORY_QUOTA_BYTES = 32 << 20


def payload(number, size=MESSAGE_BYTES):
    return str(number).encode().ljust(size)


def qos_of(number):
    return 1 if number % 10 else 2


def go_offline(node, client_ids):
    for client_id in client_ids:
        with session(node, client_id) as client:
            assert client.subscribe(TOPIC, 2).value == 2


def publish(node, numbers, size=MESSAGE_BYTES):
    with Mqtt(node, "sender") as sender:
        for number in numbers:
            reason = sender.publish(TOPIC, payload(number, size), qos_of(number))
            assert not reason.is_failure, (number, reason)


def summary(node):
    status, body = node.ask("GET", ROUTE)
    return body if status == 200 else {}


def wait_for_pages(node, messages):
    def is_on_disk():
        now = summary(node)
        return now.get("queuedMessages") == messages and now["pagedBytes"] > 0

    until(f"{messages} messages are queued, with some on disk", is_on_disk, SECONDS)


def assert_resumes(node, client_id, numbers):
    with session(node, client_id) as client:
        assert client.session_present
        got = [int(message.payload) for message in client.take(len(numbers))]
        # paho passes on a QoS 2 message only after its PUBREL, so each QoS has its own order.
        assert sorted(got, key=qos_of) == sorted(numbers, key=qos_of), (client_id, got)
        until(f"{client_id} has acknowledged all", lambda: node.http("GET", f"{ROUTE}/sessions/{client_id}")["queuedBytes"] == 0)
        assert client.messages.empty()


def state_bytes(node):
    return node.stats(STATE)["subscriptions"]["state"]["backlogSize"]


def new_folder(name):
    folder = Path(sys.argv[1], name)
    folder.mkdir()
    return folder


def a_queue_outgrows_the_memory_quota(node):
    tenant = node.http("GET", "/admin/v2/tenants/public")
    node.http("POST", "/admin/v2/tenants/public", tenant | {"maxMemoryBytes": MEMORY_QUOTA_BYTES})
    go_offline(node, METERS[:1])
    count = 2 * MEMORY_QUOTA_BYTES // MESSAGE_BYTES
    publish(node, range(count))
    # Each of these takes several records of the state topic.
    publish(node, range(count, count + 3), 2 << 20)
    wait_for_pages(node, count + 3)
    node.kill()
    node.start()
    assert_resumes(node, METERS[0], range(count + 3))
    assert summary(node)["dropped"] == 0
    until("the state topic is trimmed", lambda: state_bytes(node) < 4 << 20, SECONDS)


def an_absent_session_does_not_keep_the_state_topic_from_being_trimmed(node):
    publish(node, range(100))
    wait_for_pages(node, 100)
    with Mqtt(node, "churn") as client:
        for number in range(1000):
            client.publish("churn", payload(number), retain=True)
    until("the state topic is trimmed", lambda: state_bytes(node) < 12 << 20, SECONDS)
    node.kill()
    node.start()
    assert_resumes(node, METERS[0], range(100))


def one_node(servers):
    node = Server(new_folder("alone"))
    servers.append(node)
    a_queue_outgrows_the_memory_quota(node)
    an_absent_session_does_not_keep_the_state_topic_from_being_trimmed(node)


def three_nodes(servers):
    cluster = ThreeNodes(new_folder("three"))
    servers += cluster.nodes
    go_offline(cluster.nodes[0], METERS)
    publish(cluster.nodes[1], range(50))
    wait_for_pages(cluster.nodes[2], 50 * len(METERS))
    victim = cluster.service_host("mqtt")
    victim.kill()
    survivor = cluster.any()
    until("the other nodes serve clients", lambda: can_publish(survivor), SECONDS)
    assert_resumes(survivor, METERS[0], range(50))
    victim.start()
    set_shards(survivor, 4)
    publish(survivor, range(50, 70))
    assert_resumes(survivor, METERS[0], range(50, 70))
    for client_id in METERS[1:]:
        assert_resumes(survivor, client_id, range(70))


def two_regions(servers):
    regions = Regions(new_folder("regions"))
    servers += regions.nodes
    east, west = regions.nodes
    regions.geo("set-primary", "east")
    until("east serves clients", lambda: can_publish(east), SECONDS)
    go_offline(east, METERS[:2])
    publish(east, range(150))
    wait_for_pages(east, 300)
    regions.geo("switchover", "west", "--pause", "9s")
    until("west serves clients", lambda: can_publish(west), SECONDS)
    assert_resumes(west, METERS[0], range(150))

    def is_replicated():
        state = west.stats(STATE)["replication"]["east"]["replicationBacklog"]
        return state == 0 and east.stats("persistent://public/default/mqtt")["subscriptions"]["mqtt"]["msgBacklog"] == 0

    until("east has the state and the acknowledgements", is_replicated, SECONDS)
    west.kill()
    servers.remove(west)
    regions.geo("failover", "east")
    until("east serves clients again", lambda: can_publish(east), SECONDS)
    assert_resumes(east, METERS[1], range(150))


if __name__ == "__main__":
    running: list[Any] = []
    run_checks([one_node, three_nodes, two_regions], running, running)
