"""One node with several shards serves stock clients of every protocol, and keeps its data when the count changes."""

import os
import re
import socket
import sys

import pulsar
from certificates import SERVER, Authority
from kafka.kafka_clients import Clients, run_checks, take, values
from region import QUIET, free_ports, run, use_shards
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take
from workload import prepare, read_back

SHARDS = 3
TOPICS = [f"persistent://public/default/orders-{number}" for number in range(24)]


def lookup(node, topic):
    return node.http("GET", "/lookup/v2/topic/" + topic.replace("://", "/"))


def port_of(url):
    return int(url.rsplit(":", 1)[1])


def publish(client, topics, number):
    for topic in topics:
        client.create_producer(topic, batching_enabled=False).send(b"%d" % number)


def every_shard_serves_pulsar_over_tls(node):
    topics = [topic + "-tls" for topic in TOPICS]
    trust = os.path.join(sys.argv[1], "authority", "ca.pem")
    client = pulsar.Client(f"pulsar+ssl://{node.addresses['pulsar_tls']}", tls_trust_certs_file_path=trust, logger=QUIET)
    publish(client, topics, 0)
    assert [error for topic in topics for error in read_back(client, topic, 1)] == []
    assert len({lookup(node, topic)["brokerUrlTls"] for topic in topics}) == SHARDS

    page = node.http("GET", "/metrics")
    families = re.findall(r"^# TYPE (\S+)", page, re.M)
    series = [line.rsplit(" ", 1)[0] for line in page.splitlines() if not line.startswith("#")]
    assert len(families) == len(set(families)) and len(series) == len(set(series)), "a family or series appears twice"
    assert set(topics) <= set(re.findall(r'^pulsar_in_messages_total\{.*topic="([^"]+)".* 1$', page, re.M))
    assert len(re.findall(r"^meridian_shard_connections\{.* [1-9]\d*$", page, re.M)) == SHARDS
    client.close()


def the_port_of_the_node_reaches_every_shard(node):
    owners = {lookup(node, topic)["brokerUrl"]: topic for topic in TOPICS}
    assert {port_of(url) for url in owners} == set(node.shard_ports("pulsar"))
    for url, topic in owners.items():
        with node.raw() as raw:
            raw.send("connect", client_version="raw", protocol_version=21, proxy_to=url)
            assert raw.receive()[0] == "connected"
            assert raw.ask("producer", topic=topic, producer_id=1)[0] == "producer_success"
    with node.raw() as raw:
        raw.raw(b"GET / HTTP/1.1\r\n\r\n")
        assert raw.receive()[0] == "error"


def every_shard_leads_kafka_partitions(node):
    clients, partitions = Clients(node.ports["kafka"]), range(24)
    clients.create("events", len(partitions))
    assert set(clients.leaders("events").values()) == set(node.shard_ports("kafka"))
    clients.send("events", [record | {"partition": index} for index, record in enumerate(values(len(partitions)))])
    with clients.consumer("billing") as consumer:
        consumer.subscribe(["events"])
        assert sorted(int(record.value()) for record in take(consumer, len(partitions))) == list(partitions)
        assert not any(partition.error for partition in consumer.commit(asynchronous=False))


def http_mqtt_and_amqp_work_from_every_shard(node):
    for number in range(SHARDS):
        node.http("POST", "/topics/persistent/public/default/web", {"messages": [{"payload": str(number)}]})
    client = node.client()
    assert read_back(client, "web", SHARDS) == []
    client.close()

    devices = [Mqtt(node) for _ in range(SHARDS)]
    for device in devices:
        device.subscribe("lights")
    devices[0].publish("lights", b"on")
    for device in devices:
        assert device.take(1)[0].payload == b"on"
        device.close()

    channels = [amqp_channel(node) for _ in range(SHARDS)]
    for number, channel in enumerate(channels):
        channel.queue_declare(f"jobs-{number}", durable=True)
        channel.basic_publish("", f"jobs-{number}", b"job")
        assert amqp_take(channels[number - 1], f"jobs-{number}", 1)[0][2] == b"job"
    for channel in channels:
        channel.connection.close()


def unusable_shard_ports_are_refused(node):
    (taken,) = free_ports(1)
    config = os.path.join(sys.argv[1], "ports.toml")
    del os.environ["MERIDIAN_SERVER__SHARD_PORT_BASE"]
    with socket.create_server(("127.0.0.1", taken)):
        for base, expected in ((taken, f":{taken}"), (65535, "above 65535")):
            with open(config, "w") as file:
                file.write(f"[server]\npulsar_port = {free_ports(1)[0]}\nhttp_port = 0\nquic_port = 0\n")
                file.write(f"shard_port_base = {base}\n")
            code, _, error = run("server", "--data", node.folder + "-refused", "--config", config)
            assert code != 0 and "shard_port_base" in error and expected in error, error


def data_survives_kills_and_other_counts(node):
    for number, (end, count) in enumerate(((node.kill, 5), (node.stop, 1), (node.kill, 2))):
        client = node.client()
        publish(client, TOPICS, number)
        client.close()
        end()
        use_shards(count)
        node.start()
        assert len(node.shard_ports("pulsar")) == count
    client = node.client()
    assert [error for topic in TOPICS for error in read_back(client, topic, 3)] == []
    assert "did not close" not in node.logged(), "the graceful stop timed out"
    client.close()


if __name__ == "__main__":
    use_shards(SHARDS)
    certificate, key = Authority(sys.argv[1]).issue("server", SERVER)
    flags = ("--tls-cert", certificate, "--tls-key", key, "--pulsar-tls-port", "0", "--https-port", "0")
    server = Server(sys.argv[1], "east", *flags, protocols=("kafka", "mqtt", "amqp"))
    prepare(server)
    checks = [
        every_shard_serves_pulsar_over_tls,
        the_port_of_the_node_reaches_every_shard,
        every_shard_leads_kafka_partitions,
        http_mqtt_and_amqp_work_from_every_shard,
        unusable_shard_ports_are_refused,
        data_survives_kills_and_other_counts,
    ]
    run_checks(checks, [server], server)
