"""The clients of every protocol, and a second region, continue after `topics recover` has given up messages.

Each protocol meets a flipped bit on the only disk and a missing journal object, in the middle and at the end of the log.
"""

import functools
import itertools
import json
import shutil
import sys
import tempfile
from contextlib import closing
from pathlib import Path

import pulsar
from backups import FOREVER
from confluent_kafka import KafkaError, TopicPartition
from kafka.kafka_clients import Clients, poll
from offload.stores import Directory
from offload.tiered import toml
from region import run, until
from services.fixtures import TIMEOUT, Mqtt, Regions, Server, amqp_channel, run_checks
from services.streams import STREAM, Reader, length

NAMESPACE = "public/default"
DOOMED = b"this message will be lost"
USED_BYTES_MAX = 4 << 20
NODES = []


class Loss:
    """The messages `a`, DOOMED and, unless the end is lost, `c`. DOOMED is lost in the storage of this class."""

    def __init__(self, storage_class, is_at_end):
        self.storage_class = storage_class
        self.is_at_end = is_at_end
        self.sent = [b"a", DOOMED] if is_at_end else [b"a", DOOMED, b"c"]
        self.kept = [body for body in self.sent if body != DOOMED]
        self.folder = Path(tempfile.mkdtemp(dir=sys.argv[1]))
        self.store = Directory(self.folder)
        self.config = self.folder / "node.toml"
        self.config.write_text(toml(self.store, flush_interval_ms=20))

    def adopt(self, *nodes):
        while NODES:
            node = NODES.pop()
            node.kill()
            shutil.rmtree(Path(node.folder) / "log")
        NODES.extend(nodes)
        for node in nodes:
            node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", FOREVER)
            node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/storageClass", self.storage_class)

    def server(self):
        node = Server(str(self.folder), "east", "--config", str(self.config), protocols=("mqtt", "amqp", "kafka"))
        self.adopt(node)
        return node

    def regions(self):
        regions = Regions(str(self.folder), "--config", str(self.config))
        self.adopt(*regions.nodes)
        return regions

    def strike(self, node, *topics):
        """Destroys DOOMED while the node is down, and gives it up."""
        if self.storage_class == "object":
            node.kill()
            for path in (self.store.root / node.name / ".journal").glob("*/*"):
                if DOOMED in path.read_bytes():
                    path.unlink()
        else:
            node.stop()
            with min(Path(node.folder).glob("log/log-*")).open("r+b") as log:
                changed = log.read(USED_BYTES_MAX).replace(DOOMED, DOOMED.capitalize())
                log.seek(0)
                log.write(changed)
        node.start()
        losses = []
        for topic in topics:
            out = succeed(node, "admin", "topics", "recover", f"{NAMESPACE}/{topic}", "--accept-loss", "-o", "json")
            losses += json.loads(out)
        assert losses, "nothing was lost"


def command(node, *words):
    return run(*words, f"--admin-url=http://127.0.0.1:{node.ports['http']}")


def succeed(node, *words):
    code, out, error = command(node, *words)
    assert code == 0, f"{words}: {out}{error}"
    return out


def with_each_loss(check):
    @functools.wraps(check)
    def run_all():
        for storage_class, is_at_end in itertools.product(("disk", "object"), (False, True)):
            print(f"{check.__name__}: class {storage_class}, at the end: {is_at_end}", flush=True)
            check(Loss(storage_class, is_at_end))

    return run_all


def publish(node, bodies):
    with closing(node.client()) as client:
        producer = client.create_producer("events")
        return [producer.send(body) for body in bodies]


def read_all(node):
    with closing(node.client()) as client:
        reader = client.create_reader("events", pulsar.MessageId.earliest)
        bodies = []
        while reader.has_message_available():
            bodies.append(reader.read_next(TIMEOUT * 1000).data())
        return bodies


@with_each_loss
def pulsar_clients(loss):
    node = loss.server()
    ids = publish(node, loss.sent)
    loss.strike(node, "events")
    assert read_all(node) == loss.kept
    with closing(node.client()) as client:
        last = client.subscribe("events", "s").get_last_message_id()
        assert last.entry_id() == (0 if loss.is_at_end else 2), last
        for start, is_available in ((ids[1], not loss.is_at_end), (pulsar.MessageId.latest, True)):
            reader = client.create_reader("events", start, start_message_id_inclusive=True)
            assert reader.has_message_available() == is_available, start
            assert not is_available or reader.read_next(TIMEOUT * 1000).data() == loss.kept[-1]
    publish(node, [b"d"])
    assert read_all(node) == [*loss.kept, b"d"]


@with_each_loss
def kafka_clients(loss):
    node = loss.server()
    clients = Clients(node.ports["kafka"], settings={"log_level": 2})
    clients.create("events")
    for body in loss.sent:
        clients.send("events", [{"value": body}])
    loss.strike(node, "events")
    for isolation in ("read_committed", "read_uncommitted"):
        for start in range(len(loss.sent) + 1):
            with clients.consumer(settings={"enable.partition.eof": True, "isolation.level": isolation}) as consumer:
                partition = TopicPartition("events", 0, start)
                _, end = consumer.get_watermark_offsets(partition, TIMEOUT)
                consumer.assign([partition])
                bodies = []
                while not (message := poll(consumer)).error():
                    bodies.append(message.value())
                assert (message.error().code(), message.offset()) == (KafkaError._PARTITION_EOF, end), (start, message.error())
                assert bodies == [body for body in loss.sent[start:] if body != DOOMED], (start, bodies)
    assert clients.send("events", [{"value": b"d"}]) == [end]
    assert [record.value() for record in clients.read("events")] == [*loss.kept, b"d"]


@with_each_loss
def amqp_queue(loss):
    node = loss.server()
    channel = amqp_channel(node)
    channel.queue_declare("jobs", durable=True)
    for body in loss.sent:
        channel.basic_publish("", "jobs", body)
    loss.strike(node, "jobs")
    channel = amqp_channel(node)
    assert length(channel, "jobs") == len(loss.kept)
    assert [channel.basic_get("jobs", auto_ack=True)[2] for _ in loss.sent] == [*loss.kept, None]
    channel.basic_publish("", "jobs", b"d")
    assert channel.basic_get("jobs", auto_ack=True)[2] == b"d"
    assert length(channel, "jobs") == 0
    channel.queue_delete("jobs", if_empty=True)


@with_each_loss
def amqp_stream(loss):
    node = loss.server()
    channel = amqp_channel(node)
    channel.queue_declare("log", durable=True, arguments=STREAM)
    for body in loss.sent:
        channel.basic_publish("", "log", body)
    loss.strike(node, "log")
    channel = amqp_channel(node)
    first, lost, last, following = (Reader(channel, "log", start) for start in ("first", 1, "last", "next"))
    channel.basic_publish("", "log", b"d")
    taken = first.take(len(loss.kept) + 1)
    assert [body for _, body in taken] == [*loss.kept, b"d"] and taken[-1][0] >= len(loss.sent), taken
    assert lost.take(len(loss.kept)) == taken[1:]
    assert last.take(1)[0] in taken[-2:]
    assert following.take(1) == taken[-1:]


@with_each_loss
def mqtt_session(loss):
    node = loss.server()
    with Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600) as meter:
        meter.subscribe("orders/#")
    with Mqtt(node) as publisher:
        for number, body in enumerate(loss.sent):
            publisher.publish(f"orders/{number}", body, retain=True)
    loss.strike(node, "mqtt", "__transaction_mqtt")
    with Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600) as meter, Mqtt(node) as other:
        assert meter.session_present
        other.publish("orders/9", b"d")
        assert [message.payload for message in meter.take(len(loss.kept) + 1)] == [*loss.kept, b"d"]
        # The state may have a copy of the retained message that the log has lost.
        for number, body in enumerate(loss.sent):
            if body != DOOMED:
                other.subscribe(f"orders/{number}")
                assert other.take(1)[0].payload == body


def service_state():
    """The declaration of a queue and a subscription of a session are lost, and later records refer to them."""
    loss = Loss("disk", is_at_end=False)
    node = loss.server()
    channel = amqp_channel(node)
    for queue, arguments in (("lost", {"note": DOOMED.decode()}), ("kept", {})):
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, "amq.fanout")
    with Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600) as meter:
        meter.subscribe(DOOMED.decode())
        meter.subscribe("orders/#")
    loss.strike(node, "__transaction_amqp", "__transaction_mqtt")

    channel = amqp_channel(node)
    channel.basic_publish("amq.fanout", "", b"a")
    assert channel.basic_get("kept", auto_ack=True)[2] == b"a"
    channel.queue_declare("lost", durable=True)
    channel.basic_publish("", "lost", b"b")
    assert channel.basic_get("lost", auto_ack=True)[2] == b"b"
    with Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600) as meter:
        meter.publish("orders/1", b"c")
        assert meter.take(1)[0].payload == b"c"


def entries(node):
    status, stats = node.ask("GET", f"/admin/v2/persistent/{NAMESPACE}/events/internalStats")
    return status == 200 and stats["numberOfEntries"]


def replicate(regions, bodies):
    """One by one, so that no object has two of them."""
    for count, body in enumerate(bodies, 1):
        publish(regions.east, [body])
        until("west has the message", lambda count=count: entries(regions.west) == count)


def strike_east(regions, loss, is_replicated):
    """Returns the messages that west has in the end."""
    if is_replicated:
        replicate(regions, loss.sent)
        loss.strike(regions.east, "events")
        return loss.sent
    replicate(regions, loss.sent[:1])
    regions.west.stop()
    publish(regions.east, loss.sent[1:])
    loss.strike(regions.east, "events")
    regions.west.start()
    return loss.kept


def await_messages(node, bodies):
    with closing(node.client()) as client:
        reader = client.create_reader("events", pulsar.MessageId.earliest)
        assert [reader.read_next(TIMEOUT * 1000).data() for _ in bodies] == bodies


def protect(regions):
    succeed(regions.east, "geo", "protect", "--namespace", NAMESPACE, "--primary", "east", "--standby", "west")


def multi_writer():
    for is_at_end, is_replicated in itertools.product((False, True), repeat=2):
        loss = Loss("object", is_at_end)
        regions = loss.regions()
        in_west = strike_east(regions, loss, is_replicated)
        publish(regions.east, [b"d"])
        await_messages(regions.west, [*in_west, b"d"])
        publish(regions.west, [b"e"])
        await_messages(regions.east, [*loss.kept, b"d", b"e"])
        code, out, error = command(regions.east, "geo", "verify")
        assert (code, "has given up lost data" in error) == (int(is_replicated), is_replicated), out + error


def loss_in_the_primary():
    for is_at_end, is_replicated in itertools.product((False, True), repeat=2):
        loss = Loss("object", is_at_end)
        regions = loss.regions()
        protect(regions)
        in_west = strike_east(regions, loss, is_replicated)
        until("west is ready", lambda east=regions.east: command(east, "geo", "check", "--to", "west")[0] == 0)
        regions.geo("switchover", "west")
        publish(regions.west, [b"d"])
        assert read_all(regions.west) == [*in_west, b"d"]
        code, out, error = command(regions.west, "geo", "switchover", "--to", "east")
        assert code == 1 and "region east has given up" in out, out + error
        regions.geo("switchover", "east", "--accept-loss")
        # A log that has lost only its end is still a prefix, so east has copied that end from west.
        in_east = in_west if is_at_end else loss.kept
        assert (got := read_all(regions.east)) == [*in_east, b"d"], (is_at_end, is_replicated, got)


def loss_in_the_standby():
    for is_at_end in (False, True):
        loss = Loss("object", is_at_end)
        regions = loss.regions()
        protect(regions)
        replicate(regions, loss.sent)
        loss.strike(regions.west, "events")
        check = functools.partial(command, regions.east, "geo", "check", "--to", "west")
        until("the loss is an obstacle", lambda check=check: "region west has given up" in check()[1])
        succeed(regions.west, "admin", "topics", "delete", f"{NAMESPACE}/events", "--force", "--rebuild")
        until("west is ready", lambda check=check: check()[0] == 0)
        regions.geo("switchover", "west")
        assert read_all(regions.west) == loss.sent


if __name__ == "__main__":
    clients = [pulsar_clients, kafka_clients, amqp_queue, amqp_stream, mqtt_session, service_state]
    run_checks([*clients, multi_writer, loss_in_the_primary, loss_in_the_standby], NODES)
