"""Write caching on one node: its settings, `kill -9`, and a power loss under running Kafka clients."""

import json
import sys
from pathlib import Path

from confluent_kafka import TopicPartition
from confluent_kafka.admin import ConfigResource
from kafka.kafka_clients import TIMEOUT, Clients, KafkaServer, result, run_checks, take, values
from limbo import metric
from region import run, until
from storage.power_loss import lose_power

CACHED = {"write.caching": "true"}
GAP_END = 1 << 20


def admin(*words):
    code, out, error = run("admin", "--admin-url", f"http://127.0.0.1:{node.ports['http']}", *words)
    assert code == 0, error
    return out


def data_format():
    return json.loads((Path(node.folder) / "format.json").read_text())["format"]


def send_each(producer, topic, texts):
    reports = []
    for text in texts:
        producer.produce(topic, text, on_delivery=lambda error, message: reports.append(error or message.offset()))
        assert producer.flush(TIMEOUT) == 0
    return reports


def settings():
    """The format rises with the first cached message."""
    admin("namespaces", "set-write-caching", "public/default", "--enable")
    assert "writeCaching: true" in admin("export", "--tenant", "public")
    for name, value in {"write.caching": "false", "flush.messages": "1", "flush.ms": "0"}.items():
        clients.create(name, 1, {name: value})
        for _ in range(3):
            clients.send(name, values(1))
    for _ in range(3):
        node.client().create_producer("orders-DLQ").send(b"moved")
        node.client().create_producer("dead").send(b"moved", {"x-death": "[]"})
    assert data_format() < 17
    clients.create("inherits")
    assert result(clients.admin.describe_configs([ConfigResource("topic", "inherits")]))["write.caching"].value == "true"
    until(
        "a receipt precedes its fsync",
        lambda: clients.send("inherits", values(1)) and metric([node], "meridian_unsynced_entries"),
    )
    until("the fsync follows", lambda: metric([node], "meridian_unsynced_entries") == 0)
    assert data_format() == 17
    admin("namespaces", "remove-write-caching", "public/default")


def crash():
    clients.create("crash", 1, CACHED)
    texts, producer = [b"%d" % number for number in range(50)], clients.producer({"linger.ms": 0})
    send_each(producer, "crash", texts)
    node.kill()
    node.start()
    assert [record.value() for record in clients.read("crash")] == texts
    assert send_each(producer, "crash", [b"next"]) == [50] and "power loss" not in node.logged()


def power_loss():
    clients.create("cached", 1, CACHED)
    clients.create("synced")
    producer = clients.producer({"enable.idempotence": True})
    with clients.consumer(settings={"auto.offset.reset": "error"}) as consumer:
        consumer.assign([TopicPartition("cached", 0, 0)])
        for topic in ("cached", "synced"):
            send_each(producer, topic, [b"kept"] * 3)
        consumer.commit(take(consumer, 3)[-1], asynchronous=False)
        send_each(producer, "cached", [b"first lost", b"lost"])
        take(consumer, 2)
        node.kill()
        lose_power(node.folder, b"first lost")
        node.start()
        assert [record.value() for record in clients.read("cached")] == [b"kept"] * 3
        assert metric([node], "meridian_topics_truncated") > 0 and "a power loss may have taken" in node.logged()
        node.kill()
        node.start()
        url = f"--admin-url=http://127.0.0.1:{node.ports['http']}"
        until("the gap is no lag", lambda: "lag 0" in run("explain", "group", "public/default", "unused", url)[1])
        assert "power-loss" in run("doctor", url)[1]
        assert send_each(producer, "cached", [b"new"]) + send_each(producer, "synced", [b"new"]) == [GAP_END, 3]
        assert take(consumer, 1)[0].value() == b"new"
    assert "damaged" not in node.logged()


if __name__ == "__main__":
    config = Path(sys.argv[1]) / "server.toml"
    config.write_text("[storage]\nfsync_interval_ms = 1000\n")
    node = KafkaServer(sys.argv[1], "standalone", f"--config={config}")
    clients = Clients(node.ports["kafka"])
    run_checks([settings, crash, power_loss], [node])
