"""Clients of an advertised listener get only that listener's addresses, and clients of the ordinary ports get the ordinary ones.

TCP forwarders stand in for a NAT. Each listener of each node has its own loopback address, and the nodes have 127.0.0.1.
Clients choose `external` by port. `vpn` and `office` open no ports, so clients choose them by name; only east has `office`.
"""

import base64
import http.client
import json
import os
import re
import socket
import ssl
import sys
import uuid
from contextlib import ExitStack, closing
from pathlib import Path
from urllib.parse import urlsplit

import pulsar
import websocket
from confluent_kafka import TopicPartition
from kafka.kafka_clients import TIMEOUT, Clients, result, run_checks, take
from kafka.kafka_wire import FIND_COORDINATOR, Connection, string
from listener_nodes import (
    NAMESPACE,
    ORDINARY_HOST,
    PLAINTEXT,
    TLS,
    ListenerCluster,
    TlsServer,
    listener_settings,
    listener_with_ports,
    lookup_path,
)
from members import move
from region import QUIET, Region, free_ports, parse, run, until
from wire import Raw

PARTITIONS = 32
EXIT_CONFIG = 78


def full_name(topic):
    return f"persistent://{NAMESPACE}/{topic}"


def rest_path(topic):
    return f"/topics/persistent/{NAMESPACE}/{topic}"


def stats_path(topic):
    return f"/admin/v2/persistent/{NAMESPACE}/{topic}/stats"


def ordinary_url(node, scheme):
    return f"{scheme}://{ORDINARY_HOST}:{node.ports[scheme]}"


def unique_payload():
    return uuid.uuid4().hex.encode()


def request(url, body=None, headers=None, context=None):
    """The status, and the Location or else the body. It follows no redirect."""
    parts = urlsplit(url)
    kind, options = (http.client.HTTPSConnection, {"context": context}) if context else (http.client.HTTPConnection, {})
    with closing(kind(parts.netloc, timeout=TIMEOUT, **options)) as connection:
        connection.request("POST" if body else "GET", url.split(parts.netloc, 1)[1], body, headers or {})
        response = connection.getresponse()
        return response.status, response.getheader("Location") or parse(response.read())


def follow(url, body=None):
    """The final URL and its response, after any redirects."""
    for _ in range(4):
        status, response = request(url, body)
        if status != 307:
            assert status == 200, (url, status, response)
            return url, response
        url = response
    raise AssertionError(f"too many redirects: {url}")


def binary_lookup(port, topic, name=None):
    """The broker URL, or the error message."""
    with Raw(port) as raw:
        _, response = raw.log_in().ask("lookup", topic=full_name(topic), **({"listener": name} if name else {}))
    return response.get("url") or response["message"]


def pulsar_client(url, **options):
    return closing(pulsar.Client(url, logger=QUIET, operation_timeout_seconds=TIMEOUT, **options))


def exchange(client, topic):
    """Produces and consumes one message, and returns its payload."""
    payload = unique_payload()
    with closing(client.subscribe(topic, payload.decode())) as consumer, closing(client.create_producer(topic)) as producer:
        producer.send(payload)
        assert consumer.receive(TIMEOUT * 1000).data() == payload
        consumer.unsubscribe()
    return payload


def kafka_clients(address, settings=None):
    return Clients(settings={"bootstrap.servers": address, "log_level": 2, **(settings or {})})


def kafka_brokers(address, settings=None):
    """The addresses in the metadata that a new client gets."""
    brokers = kafka_clients(address, settings).admin.list_topics(timeout=TIMEOUT).brokers.values()
    return {f"{broker.host}:{broker.port}" for broker in brokers}


def kafka_coordinators(port):
    """The addresses of the coordinators of many groups. Those that are unavailable are left out."""
    with closing(Connection(port)) as connection:
        responses = [connection.call(FIND_COORDINATOR, 0, string(f"group-{number}")) for number in range(40)]
    # An error code, a node id, a host and a port.
    return {f"{it[8:-4].decode()}:{int.from_bytes(it[-4:])}" for it in responses if it[:2] == b"\0\0"}


def assert_forwarded(forwarders, payload):
    """The payload passed through these forwarders in both directions."""
    addresses = [forwarder.address for forwarder in forwarders]
    assert any(forwarder.received(payload) for forwarder in forwarders), f"the producer bypassed {addresses}"
    assert any(forwarder.delivered(payload) for forwarder in forwarders), f"the consumer bypassed {addresses}"


def assert_no_ordinary_address(*regions):
    """HTTP is left out, because statistics show ordinary addresses."""
    for region in regions:
        for forwarder in region.forwarders("external", "pulsar") + region.forwarders("external", "kafka"):
            assert not forwarder.delivered(ORDINARY_HOST.encode()), f"a client of {forwarder.address} got an ordinary address"


def status_shows_listeners(east, _west):
    def shows_all():
        code, out, error = run("admin", "--admin-url", ordinary_url(east.nodes[0], "http"), "cluster", "status", "-o", "json")
        assert code == 0, error
        shown = {east.by_url(node["httpUrl"]).index: node["advertisedListeners"] for node in json.loads(out)["nodes"]}
        return all(
            listener.address(scheme) in json.dumps(shown.get(index, {}).get(name))
            for index, listeners in enumerate(east.listeners)
            for name, listener in listeners.items()
            for scheme in listener.forwarders
        )

    until("the status shows every listener of every node", shows_all)


def lookups_by_port_and_by_name(east, _west):
    for (index, shard), topic in east.topics().items():
        owner, path = east.nodes[index], lookup_path(topic)
        urls = {name: (it.url("pulsar", shard), it.url("http")) for name, it in east.listeners[index].items()}
        urls["internal"] = f"pulsar://{ORDINARY_HOST}:{owner.shard_ports('pulsar')[shard]}", ordinary_url(owner, "http")
        for node, listeners in zip(east.nodes, east.listeners, strict=True):
            external = listeners["external"]
            for default, port, base in (
                ("internal", node.ports["pulsar"], ordinary_url(node, "http")),
                ("external", external.bound_port("pulsar"), external.url("http")),
            ):
                for name in (None, "external", "vpn", "internal"):
                    expected, case = urls[name or default], (node.index, topic, default, name)
                    assert (url := binary_lookup(port, topic, name)) == expected[0], (case, url, expected)
                    choices = [(f"?listenerName={name}", {}), ("", {"X-Pulsar-ListenerName": name})] if name else [("", {})]
                    for query, headers in choices:
                        status, found = request(base + path + query, headers=headers)
                        assert status == 200 and (found["brokerUrl"], found["httpUrl"]) == expected, (case, found, expected)


def unknown_name(east, _west):
    node, external = east.nodes[0], east.first("external")
    for port in (node.ports["pulsar"], external.bound_port("pulsar")):
        assert "do not have" in (error := binary_lookup(port, "orders-0", "unknown")), error
    for base in (ordinary_url(node, "http"), external.url("http")):
        assert request(f"{base}{lookup_path('orders-0')}?listenerName=unknown")[0] == 400
        assert request(base + lookup_path("orders-0"), headers={"X-Pulsar-ListenerName": "unknown"})[0] == 400


def pulsar_clients(east, _west):
    topics, ordinary = east.topics(), ordinary_url(east.nodes[0], "pulsar")
    for name, url, options in (
        ("external", east.first("external").url("pulsar"), {}),
        ("external", east.first("external").url("http"), {}),
        ("external", ordinary, {"listener_name": "external"}),
        ("vpn", east.first("vpn").url("pulsar"), {"listener_name": "vpn"}),
    ):
        with pulsar_client(url, **options) as client:
            for (index, shard), topic in topics.items():
                assert_forwarded([east.listeners[index][name].forwarders["pulsar"][shard]], exchange(client, topic))
    forwarders = [forwarder for name in east.listeners[0] for forwarder in east.forwarders(name, "pulsar")]
    with pulsar_client(ordinary) as client:
        for topic in topics.values():
            payload = exchange(client, topic)
            assert not any(forwarder.received(payload) for forwarder in forwarders)
    assert_no_ordinary_address(east)


def kafka_metadata(east, _west):
    ordinary = {f"{ORDINARY_HOST}:{port}" for node in east.nodes for port in node.shard_ports("kafka")}
    external = east.addresses("external", "kafka")
    for forwarder in east.forwarders("external", "kafka"):
        assert (found := kafka_brokers(forwarder.address)) == external, (found, external)
        assert (found := kafka_coordinators(forwarder.target_port)) and found <= external, (found, external)
    for node in east.nodes:
        assert (found := kafka_brokers(f"{ORDINARY_HOST}:{node.ports['kafka']}")) == ordinary, (found, ordinary)
        assert (found := kafka_coordinators(node.ports["kafka"])) and found <= ordinary, (found, ordinary)


def kafka_group_and_transaction(east, _west):
    clients, forwarders = kafka_clients(east.first("external").address("kafka")), east.forwarders("external", "kafka")
    clients.create("events", PARTITIONS)
    clients.create("totals")
    payloads = [unique_payload() for _ in range(PARTITIONS)]
    clients.send("events", [{"value": payload, "partition": index} for index, payload in enumerate(payloads)])
    producer, total = clients.producer({"transactional.id": "billing"}), unique_payload()
    producer.init_transactions(TIMEOUT)
    with clients.consumer("billing") as consumer:
        consumer.subscribe(["events"])
        assert {record.value() for record in take(consumer, PARTITIONS)} == set(payloads)
        producer.begin_transaction()
        producer.produce("totals", total)
        producer.send_offsets_to_transaction(
            consumer.position(consumer.assignment()), consumer.consumer_group_metadata(), TIMEOUT
        )
        producer.commit_transaction(TIMEOUT)
        assert {partition.offset for partition in consumer.committed(consumer.assignment(), TIMEOUT)} == {1}
    assert [record.value() for record in clients.read("totals")] == [total]
    for payload in (*payloads, total):
        assert_forwarded(forwarders, payload)
    assert all(any(map(forwarder.received, payloads)) for forwarder in forwarders), "every shard leads a partition"
    coordinator = result(clients.admin.describe_consumer_groups(["billing"])).coordinator
    assert f"{coordinator.host}:{coordinator.port}" in east.addresses("external", "kafka"), coordinator
    assert_no_ordinary_address(east)


def http_redirects(east, _west):
    for (index, _), topic in east.topics().items():
        owner, other = east.nodes[index], east.nodes[index - 1]
        health = "/admin/v2/brokers/health"
        for base, expected in (
            (east.listeners[other.index]["external"].url("http"), east.listeners[index]["external"].url("http")),
            (ordinary_url(other, "http"), ordinary_url(owner, "http")),
        ):
            for path, body in ((rest_path(topic), unique_payload()), (stats_path(topic), None)):
                assert (response := request(base + path, body)) == (307, expected + path), (response, expected)
                assert follow(base + path, body)[0] == expected + path
            response = request(f"{base}{health}?brokerId={ORDINARY_HOST}:{owner.ports['http']}")
            assert response == (307, expected + health), (response, expected)


def websockets(east, _west):
    base = f"ws://{east.first('external').address('http')}/ws/v2"
    for topic in east.topics().values():
        path, payload = f"persistent/{NAMESPACE}/{topic}", base64.b64encode(unique_payload())
        with (
            closing(websocket.create_connection(f"{base}/reader/{path}", timeout=TIMEOUT)) as reader,
            closing(websocket.create_connection(f"{base}/producer/{path}", timeout=TIMEOUT)) as producer,
        ):
            producer.send(json.dumps({"payload": payload.decode()}))
            assert json.loads(producer.recv())["result"] == "ok"
            assert json.loads(reader.recv())["payload"] == payload.decode()
            peers = {"{}:{}".format(*connection.sock.getpeername()) for connection in (reader, producer)}
            assert peers <= east.addresses("external", "http"), peers


def node_without_the_listener(east, _west):
    """Lookups of its topics fail for the listener's clients, which must not get its ordinary addresses instead."""
    node, external, topics = east.nodes[2], east.first("external"), east.topics()
    topic, listeners = topics[2, 0], east.listeners[2]
    east.restart(node, {})
    try:
        move(east, full_name(topic), node)
        until("the lookup fails", lambda: "do not have" in binary_lookup(external.bound_port("pulsar"), topic))
        assert "do not have" in (error := binary_lookup(east.nodes[0].ports["pulsar"], topic, "vpn")), error
        with pulsar_client(ordinary_url(east.nodes[0], "pulsar")) as client:
            exchange(client, topic)
        for path in (lookup_path(topic), stats_path(topic)):
            status, response = request(external.url("http") + path)
            assert status >= 400 and "do not have" in response["reason"], (path, status, response)
        # The first node relays a publish that it cannot redirect.
        assert (response := request(external.url("http") + rest_path(topic), b"relayed"))[0] == 200, response
        others = east.addresses("external", "kafka")
        assert (found := kafka_brokers(external.address("kafka"))) == others, (found, others)
        assert (found := kafka_coordinators(external.bound_port("kafka"))) <= others, (found, others)
        with pulsar_client(external.url("pulsar")) as client:
            move(east, full_name(topic), east.nodes[0])
            assert_forwarded(external.forwarders["pulsar"], exchange(client, topic))
        assert_no_ordinary_address(east)
    finally:
        east.restart(node, listeners)


def restart_with_another_address(east, _west):
    node, external, topic = east.nodes[2], east.first("external"), "moving"
    old, new = east.listeners[2]["external"], listener_with_ports("external", PLAINTEXT)
    with pulsar_client(external.url("pulsar")) as client:
        consumer, producer = client.subscribe(topic, "moving"), client.create_producer(topic)
        for listener in (old, new):
            if listener is new:
                east.restart(node, east.listeners[2] | {"external": new})
            move(east, full_name(topic), node)
            producer.send(payload := unique_payload())
            await_payload(consumer, payload)
            assert_forwarded(listener.forwarders["pulsar"], payload)
    assert (found := kafka_brokers(external.address("kafka"))) == east.addresses("external", "kafka"), found
    assert follow(external.url("http") + stats_path(topic))[0].startswith(new.url("http"))
    assert_no_ordinary_address(east)


def await_payload(consumer, payload):
    """Earlier messages may be redelivered first."""
    while True:
        consumer.acknowledge(message := consumer.receive(TIMEOUT * 1000))
        if message.data() == payload:
            return


def assert_sent_to(primary, standby):
    """The standby sends each listener's clients to that listener in the primary, or to the registered addresses."""
    external, topic, port = standby.first("external"), "protected", standby.nodes[0].ports["pulsar"]
    record = standby.http("GET", f"/admin/v2/clusters/{primary.name}")

    def addresses(url):
        return set(urlsplit(url).netloc.split(","))

    def is_within(url, expected):
        assert addresses(url) <= expected, (standby.name, url, expected)

    brokers = primary.addresses("external", "kafka")
    until(f"{standby.name} names {primary.name}'s Kafka listener", lambda: kafka_brokers(external.address("kafka")) == brokers)
    assert (found := kafka_coordinators(external.bound_port("kafka"))) and found <= brokers, (found, brokers)
    is_within(binary_lookup(external.bound_port("pulsar"), topic), primary.addresses("external", "pulsar"))
    is_within(binary_lookup(port, topic), addresses(record["brokerServiceUrl"]))
    for name in standby.listeners[0]:
        is_within(binary_lookup(port, topic, name), primary.addresses(name, "pulsar") or addresses(record["brokerServiceUrl"]))
        status, location = request(f"{ordinary_url(standby.nodes[0], 'http')}{lookup_path(topic)}?listenerName={name}")
        assert status == 307, (name, status, location)
        is_within(location, primary.addresses(name, "http") or addresses(record["serviceUrl"]))
        is_within(follow(location)[1]["brokerUrl"], primary.addresses(name, "pulsar") or addresses(record["brokerServiceUrl"]))
    for path, body in (
        (lookup_path(topic), None),
        (rest_path(topic), b"redirected"),
        (f"/admin/v2/brokers/{primary.name}", None),
    ):
        is_within(follow(external.url("http") + path, body)[0], primary.addresses("external", "http"))
        assert urlsplit(follow(ordinary_url(standby.nodes[0], "http") + path, body)[0]).hostname == ORDINARY_HOST


def switchover(east, west):
    def geo(*words):
        code, out, error = run("geo", *words, "--admin-url", ordinary_url(east.nodes[0], "http"))
        assert code == 0, out + error

    for own, other in ((east, west), (west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    geo("protect", "--namespace", NAMESPACE, "--primary", "east", "--standby", "west")
    assert_sent_to(east, west)
    kafka = kafka_clients(east.first("external").address("kafka"))
    kafka.create("payments")
    with ExitStack() as stack:
        handles = {}
        for name, options in (("external", {}), ("vpn", {"listener_name": "vpn"})):
            client = stack.enter_context(pulsar_client(east.first(name).url("pulsar"), **options))
            handles[name] = client.subscribe(f"protected-{name}", "billing"), client.create_producer(f"protected-{name}")
        kafka_producer, kafka_consumer = kafka.producer(), stack.enter_context(kafka.consumer("payments"))
        kafka_consumer.assign([TopicPartition("payments", 0, 0)])
        for primary in (east, west):
            if primary is west:
                geo("switchover", "--namespace", NAMESPACE, "--to", "west", "--pause", "9s")
            for name, (consumer, producer) in handles.items():
                producer.send(payload := unique_payload())
                await_payload(consumer, payload)
                assert_forwarded(primary.forwarders(name, "pulsar"), payload)
            kafka_producer.produce("payments", payload := unique_payload())
            assert kafka_producer.flush(TIMEOUT) == 0
            assert take(kafka_consumer, 1)[0].value() == payload
            assert_forwarded(primary.forwarders("external", "kafka"), payload)
    assert_sent_to(west, east)
    assert_no_ordinary_address(east, west)


def tls_with_the_automatic_certificate(east, _west):
    listener = listener_with_ports("external", TLS)
    advertised, bound = listener_settings([listener])
    advertised += ",named:https://edge.example.com:443"
    node = TlsServer(east.folder, "tls", "--advertised-listeners", advertised, "--bind-addresses", bound)
    try:
        ca = os.path.join(node.folder, "tls/ca.pem")
        context = ssl.create_default_context(cafile=ca)
        status, found = request(listener.url("https") + lookup_path("orders"), context=context)
        assert status == 200 and (found["brokerUrlTls"], found["httpUrlTls"]) == (listener.url(TLS[0]), listener.url("https")), (
            found
        )
        assert ORDINARY_HOST not in json.dumps(found), found
        with socket.create_connection((ORDINARY_HOST, listener.bound_port("https")), TIMEOUT) as connection:
            context.wrap_socket(connection, server_hostname="edge.example.com").close()

        size = 100_000
        with pulsar_client(listener.url("pulsar+ssl"), tls_trust_certs_file_path=ca, tls_validate_hostname=True) as client:
            consumer = client.subscribe("orders", "tls")
            client.create_producer("orders").send(bytes(size))
            await_payload(consumer, bytes(size))
        trust = {"security.protocol": "ssl", "ssl.ca.location": ca, "ssl.endpoint.identification.algorithm": "https"}
        assert (found := kafka_brokers(listener.address("kafka+ssl"), trust)) == {listener.address("kafka+ssl")}, found
        clients = kafka_clients(listener.address("kafka+ssl"), trust)
        clients.create("events")
        clients.send("events", [{"value": bytes(size)}])
        assert [record.value() for record in clients.read("events")] == [bytes(size)]
        for scheme in ("pulsar+ssl", "kafka+ssl"):
            assert listener.forwarders[scheme][0].byte_count() > 2 * size, f"a {scheme} client bypassed the listener"
    finally:
        node.kill()


def bad_settings(east, _west):
    advertised, bound, (port, other) = "--advertised-listeners", "--bind-addresses", free_ports(2)
    address = f"{ORDINARY_HOST}:{port}"
    valid = f"a:pulsar://{address}"
    for setting, *flags in (
        (advertised, advertised, f"pulsar://{address}"),
        (advertised, advertised, f"a:mqtt://{address}"),
        (advertised, advertised, f"a:pulsar://{ORDINARY_HOST}"),
        (advertised, advertised, f"a:pulsar://{ORDINARY_HOST}:0"),
        (advertised, advertised, f"a:pulsar://{ORDINARY_HOST}:65535", "--shards", "2"),
        (advertised, advertised, f"{valid},a:pulsar://{ORDINARY_HOST}:{other}"),
        (advertised, advertised, f"a:https://{address}"),
        (advertised, advertised, f"a:kafka://{address}", bound, f"a:kafka://{address}"),
        (bound, advertised, f"a:kafka://{address}", "--kafka-port", "0"),
        (bound, bound, valid),
        (bound, advertised, valid, bound, f"b:pulsar://{address}"),
        (bound, advertised, valid, bound, f"a:http://{address}"),
        (bound, advertised, valid, bound, f"a:pulsar://localhost:{port}"),
        (bound, advertised, valid, bound, f"a:pulsar://{ORDINARY_HOST}:0"),
    ):
        ports = ("--pulsar-port", "0", "--http-port", "0", "--quic-port", "0")
        code, _, error = run("server", "--data", os.path.join(east.folder, "refused"), *ports, *flags)
        assert code == EXIT_CONFIG and setting in error, (flags, code, error)


def broker_conf(east, _west):
    listener, conf = listener_with_ports("external", ["pulsar"]), Path(east.folder, "broker.conf")
    conf.write_text("advertisedListeners={}\nbindAddresses={}\n".format(*listener_settings([listener])))
    node = Region(east.folder, "conf", "--broker-conf", str(conf))
    try:
        assert (url := binary_lookup(listener.bound_port("pulsar"), "orders")) == listener.url("pulsar"), url
        node.stop()
        conf.write_text("advertisedListeners=invalid\nbindAddresses=invalid\n")
        node.start()
        for setting in ("advertisedListeners", "bindAddresses"):
            until(f"a warning names {setting}", lambda it=setting: re.search(f"WARN.*{it}", node.logged()), 5)
        assert binary_lookup(node.ports["pulsar"], "orders") == ordinary_url(node, "pulsar")
    finally:
        node.kill()


def main(folder):
    # The listeners' ports depend on the shard counts, so MERIDIAN_TEST_SHARDS must not change them.
    for variable in ("MERIDIAN_RESOURCES__SHARDS", "MERIDIAN_SERVER__SHARD_PORT_BASE"):
        os.environ.pop(variable, None)
    east = ListenerCluster(folder, "east", 1, shards=(1, 2, 1), named=("vpn", "office"))
    west = ListenerCluster(folder, "west", 2, shards=(1,), named=("vpn",))
    checks = [
        status_shows_listeners,
        lookups_by_port_and_by_name,
        unknown_name,
        pulsar_clients,
        kafka_metadata,
        kafka_group_and_transaction,
        http_redirects,
        websockets,
        node_without_the_listener,
        restart_with_another_address,
        switchover,
        tls_with_the_automatic_certificate,
        bad_settings,
        broker_conf,
    ]
    run_checks(checks, east.nodes + west.nodes, east, west)


if __name__ == "__main__":
    main(sys.argv[1])
