"""On three nodes, a paused former owner gives no stale response, and bundle splits disconnect no MQTT or AMQP client."""

import struct
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from itertools import pairwise

from kafka.kafka_wire import METADATA, Connection, batch, partition_zero, request, string
from pika.exceptions import AMQPConnectionError
from region import free_ports, until
from services.fixtures import TIMEOUT, Mqtt, ThreeNodes, amqp_channel, amqp_take, run_checks

LIST_OFFSETS, LATEST = 2, -1
NOT_LEADER = 6


class AllProtocols(ThreeNodes):
    def config(self, index, ports, founders=None, join=None):
        ports["kafka"] = free_ports(1)[0]
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\nkafka_port = {ports['kafka']}\n")


def put_at_owner(cluster, path):
    """The other nodes respond with a redirect, which urllib does not follow for PUT."""
    responses = (node.ask("PUT", path) for node in cluster.nodes)
    status, response = next(each for each in responses if each[0] != 307)
    assert status == 204, (status, response)


@contextmanager
def paused(cluster, node, topic):
    """Freezes a node, and yields the node that takes the topic over."""
    node.freeze()
    node.unwell = True
    try:
        until(f"another node owns {topic}", lambda: cluster.owner(topic) is not node)
        yield cluster.owner(topic)
    finally:
        node.thaw()
        node.unwell = False


def produce(node, topic, count):
    """Returns the end of the log."""
    with closing(Connection(node.ports["kafka"])) as connection:
        offsets = []

        def is_stored():
            code, offset = connection.produce(topic, batch(b"x"))
            offsets.extend([offset] * (code == 0))
            return len(offsets) == count

        until(f"{count} records are stored", is_stored)
    return offsets[-1] + 1


def leader_epoch(node, topic):
    with closing(Connection(node.ports["kafka"])) as connection:
        response = connection.call(METADATA, 7, struct.pack(">i", 1) + string(topic) + b"\0")
    *_, epoch = struct.unpack_from(">?ihiii", response, response.index(string(topic)) + len(string(topic)))
    return epoch


def unless_closed(connection, read):
    """The response, or `None` if the node has closed the connection instead."""
    try:
        return read()
    except AssertionError, ConnectionResetError:
        assert connection.read_until_closed() == b""
        return None


def paused_kafka_leader(cluster):
    name, topic = "orders", "persistent://public/default/orders"
    put_at_owner(cluster, "/admin/v2/persistent/public/default/orders")
    former = cluster.owner(topic)
    old_end = produce(former, name, 5)
    old_epoch = leader_epoch(former, name)
    fetcher, lister = Connection(former.ports["kafka"]), Connection(former.ports["kafka"])
    for connection in (fetcher, lister):
        connection.start_fetch(name, 0, 0)
        assert connection.finish_fetch(name)[:2] == (0, old_end)

    with paused(cluster, former, topic) as successor:
        end, epoch = produce(successor, name, 5), leader_epoch(successor, name)
        fetcher.start_fetch(name, end - 1, 0)
        lister.socket.sendall(request(LIST_OFFSETS, 1, struct.pack(">i", -1) + partition_zero(name) + struct.pack(">q", LATEST)))

    fetched = unless_closed(fetcher, lambda: fetcher.finish_fetch(name))
    assert fetched is None or fetched[0] == NOT_LEADER, fetched
    listed = unless_closed(lister, lambda: struct.unpack_from(">hqq", lister.response(), len(partition_zero(name))))
    assert listed is None or listed[0] == NOT_LEADER, listed
    assert epoch > old_epoch


def paused_amqp_host(cluster):
    amqp_channel(cluster.nodes[0]).queue_declare("before", durable=True)
    former = cluster.service_host("amqp")
    stale = amqp_channel(former, heartbeat=0)
    with ThreadPoolExecutor() as pool:
        with paused(cluster, former, "persistent://public/default/__transaction_amqp") as successor:
            amqp_channel(successor).queue_declare("during", durable=True)
            declared = pool.submit(stale.queue_declare, "during", passive=True)
            until("the request is being sent", declared.running)
        # A former host would close only the channel, with "404 NOT_FOUND".
        assert isinstance(declared.exception(TIMEOUT), AMQPConnectionError), declared.exception()


def bundle_splits(cluster):
    cluster.http("PUT", "/admin/v2/namespaces/public/split", {"bundles": {"numBundles": 1}})
    namespace = "/admin/v2/namespaces/public/split"
    channel = amqp_channel(cluster.nodes[0], "public/split")
    device = Mqtt(cluster.nodes[1], "device", prepare=lambda client: client.username_pw_set("public/split"))
    device.subscribe("commands")
    channel.queue_declare("replies", exclusive=True)
    sent = []

    def publish():
        sent.append(b"%d" % len(sent))
        channel.basic_publish("", "replies", sent[-1], mandatory=True)
        assert not device.publish("commands", sent[-1], retain=True).is_failure

    publish()
    for count in (2, 4, 8):
        bounds = cluster.http("GET", f"{namespace}/bundles")["boundaries"]
        for lower, upper in pairwise(bounds):
            put_at_owner(cluster, f"{namespace}/{lower}_{upper}/split?unload=true")
            publish()
        until(
            f"there are {count} bundles", lambda count=count: cluster.http("GET", f"{namespace}/bundles")["numBundles"] == count
        )
    assert [message.payload for message in device.take(len(sent))] == sent
    assert [body for *_, body in amqp_take(channel, "replies", len(sent))] == sent


if __name__ == "__main__":
    three = AllProtocols(sys.argv[1])
    run_checks([bundle_splits, paused_kafka_leader, paused_amqp_host], three.nodes, three)
