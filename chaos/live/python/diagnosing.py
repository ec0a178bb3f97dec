"""`meridian doctor` before a start and on three nodes that are killed one by one, `trace` on three nodes and over two regions,
`top`, and a `bundle` in which no canary is left."""

import base64
import gzip
import io
import json
import os
import resource
import socket
import subprocess
import sys
import tarfile

import pulsar
from certificates import SERVER, Authority
from cluster import Cluster
from region import BINARY, Region, free_ports, joined, run, until
from tokens import Keys

TOPIC = "persistent://acme/orders/paid"
ANY_PORTS = ["--pulsar-port", "0", "--http-port", "0", "--quic-port", "0"]


def told(*words, code=0):
    ended, out, error = run(*words, "--json")
    assert ended == code, (words, ended, out, error)
    return json.loads(out)


def at(node):
    return [
        "--admin-url",
        f"http://127.0.0.1:{node.ports['http']}",
        *(["--auth-token", f"token:{node.token}"] if node.token else []),
    ]


def causes(report, level):
    return {found["code"]: found["cause"] for found in report["findings"] if found["level"] == level}


def check_before_a_start(folder):
    data = os.path.join(folder, "new", "data")
    before = os.listdir(folder)
    report = told("doctor", "--data", data, *ANY_PORTS)
    assert {"config", "data-folder", "disk", "file-system", "sync", "resources", "limits", "clock", "ports"} == {
        one["code"] for one in report["findings"]
    }
    assert os.listdir(folder) == before, "the doctor leaves nothing behind"

    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        assert (
            "--http-port"
            in causes(told("doctor", "--data", data, *ANY_PORTS[:2], *ANY_PORTS[4:], "--http-port", port, code=1), "problem")[
                "ports"
            ]
        )
    config = os.path.join(folder, "wrong.toml")
    with open(config, "w") as file:
        file.write("[server]\nhttp_prot = 1\n")
    assert "did you mean" in causes(told("doctor", "--config", config, code=1), "problem")["config"]
    assert "cannot be written" in causes(told("doctor", "--data", f"{config}/data", *ANY_PORTS, code=1), "problem")["data-folder"]
    assert run("doctor", "--config", config, "--running")[0] == 2

    certificate, key = Authority(folder).issue("localhost", SERVER, days=3)
    tls = ["--data", data, *ANY_PORTS, "--pulsar-tls-port", "0", "--https-port", "0", "--tls-cert", certificate]
    assert (
        "TLS listeners expires on" in causes(told("doctor", *tls, "--tls-key", key, "--strict", code=1), "warning")["certificate"]
    )
    assert "certificate" in causes(told("doctor", *tls, code=1), "problem"), "the key is missing"

    few = subprocess.run(
        [BINARY, "doctor", "--data", data, *ANY_PORTS],
        capture_output=True,
        text=True,
        timeout=60,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (512, 512)),
    )
    assert few.returncode == 0 and "warning  limits: 512 files" in few.stdout, few

    alone = Region(folder, "alone", "--tls-cert", certificate, "--tls-key", key, "--pulsar-tls-port", str(free_ports(1)[0]))
    try:
        assert (
            "is running" in causes(told("doctor", "--data", alone.folder, "--region", "alone", code=1), "problem")["data-folder"]
        )
        until(
            "the end is told",
            lambda: "TLS listeners on node 1 expires on" in causes(told("doctor", *at(alone)), "warning").get("certificate", ""),
        )
    finally:
        alone.stop()
    assert run("doctor", *at(alone))[0] == 69
    assert "region" in causes(told("doctor", "--data", alone.folder, "--region", "alone", *ANY_PORTS), "ok")["certificate"]


def check_trace(cluster, client):
    node = cluster.nodes[1]
    client.subscribe(TOPIC, "away").close()
    done, busy = (
        client.subscribe(
            TOPIC, name, consumer_name=f"{name}-1", consumer_type=pulsar.ConsumerType.Shared, batch_index_ack_enabled=True
        )
        for name in ("done", "busy")
    )
    producer = client.create_producer(
        TOPIC, producer_name="till", batching_enabled=True, batching_max_messages=3, batching_max_publish_delay_ms=60_000
    )
    for _ in range(3):
        producer.send_async(b"canary-payload", None)
    batch = [done.receive(10_000) for _ in range(3)]
    busy.receive(10_000)
    done.acknowledge(batch[1])

    def stages(message):
        return {name: one["stage"] for name, one in told("trace", str(message.message_id()), *at(node))["subscriptions"].items()}

    until(
        "one of the batch is acknowledged",
        lambda: stages(batch[1]) == {"away": "unread", "busy": "delivered", "done": "acknowledged"},
    )
    assert stages(batch[0])["done"] == "delivered"

    found = told("trace", base64.b64encode(batch[0].message_id().serialize()).decode(), "--topic", TOPIC, *at(node))
    assert (found["publication"]["producer"], found["publication"]["publishedAt"]) == ("till", batch[0].publish_timestamp()), (
        found
    )
    assert found["subscriptions"]["busy"]["consumer"] == "busy-1" and len(found["copies"]["nodes"]) == 3, found
    ledger = batch[0].message_id().ledger_id()
    assert "replicas: 3 of 3" in run("trace", f"{ledger}:0", TOPIC, *at(node))[1]
    for words, code, why in (
        (f"{ledger}:7", 1, "holds no entry"),
        (f"{ledger}:0:-1:3", 1, "none of index 3"),
        ("77:0", 1, "--topic"),
        ("paid", 2, "LEDGER:ENTRY"),
    ):
        ended, _, error = run("trace", words, *at(node))
        assert ended == code and why in error, (words, ended, error)
    return ledger, (done, busy)


def check_top(cluster, client):
    topics = [f"persistent://acme/orders/t{number}" for number in range(12)]
    for count, topic in enumerate(topics):
        client.subscribe(topic, "s").close()
        producer = client.create_producer(topic, batching_enabled=False)
        for _ in range(count + 5):
            producer.send_async(b"x", None)
        producer.flush()
    look = told("top", "--sort", "backlog", "--limit", "4", "--tenant", "acme", *at(cluster.nodes[2]))
    assert [(row["topic"], row["backlog"]) for row in look["topics"]] == [(topics[n], n + 5) for n in (11, 10, 9, 8)], look
    assert len(look["nodes"]) == 3 and look["total"]["topics"] == 13 and look["total"]["msgRateIn"] > 0, look
    assert told("top", "--tenant", "public", *at(cluster.nodes[2]))["topics"] == []
    assert "region east, 13 loaded topics" in run("top", *at(cluster.nodes[0]))[1]


def opened(path):
    with gzip.open(path) as packed, tarfile.open(fileobj=io.BytesIO(packed.read())) as archive:
        return {member.name.split("/", 1)[1]: archive.extractfile(member).read().decode() for member in archive}


def check_bundle(folder, cluster, client, keys):
    node = cluster.nodes[0]
    consumer = client.subscribe(TOPIC, "noted", properties={"note": "canary-of-a-client"})
    node.http("PUT", "/admin/v2/namespaces/acme/orders/property/db/canary-of-a-namespace")
    with open(os.path.join(cluster.identity, "key.pem")) as file:
        pem = file.read()
    files = {
        "--config": '\ufeff# old = "canary-1"\r\nregion = "east"\r\n[auth]\r\ntoken_secret_key = """\r\ncanary-2"""\r\n',
        "--broker-conf": "clusterName=east\nbrokerClientAuthenticationParameters=token:canary-3\nurl=http://me:canary-4@localhost/\n",
        "--log": f"{node.logged()}\nsaw canary-2 and canary-3 and {node.token} and {keys.token('other')}\n{pem}the end\n",
    }
    flags = []
    for flag, text in files.items():
        flags += [flag, os.path.join(folder, flag.strip("-"))]
        with open(flags[-1], "w") as file:
            file.write(text)
    out = os.path.join(folder, "bundle.tar.gz")
    os.environ["MERIDIAN_AUTH__TOKEN_SECRET_KEY"] = "canary-5"
    try:
        assert told("bundle", "--out", out, "--topic", TOPIC, *flags, *at(node))["missing"] == {}
    finally:
        del os.environ["MERIDIAN_AUTH__TOKEN_SECRET_KEY"]
    held = opened(out)
    for name, text in held.items():
        for secret in ("canary", "eyJ", node.token.rsplit(".", 1)[1], pem.splitlines()[1]):
            assert secret not in text, (name, secret, text)
        assert not name.endswith(".json") or json.loads(text) is not None
    assert all("pulsar_broker_rate_in" in held[f"node-{id}/metrics.txt"] for id in (1, 2, 3)), held.keys()
    assert "noted" in held["topic-1/stats.json"] and "the end" in held["local/log-1.txt"] and "quorum" in held["doctor.json"]
    assert json.loads(held["local/config-1.json"]) == {"region": "east", "auth": {"token_secret_key": "[removed]"}}
    assert os.stat(out).st_mode & 0o777 == 0o600
    assert run("bundle", "--out", out, *at(node))[0] == 70 and opened(out) == held, "no file is replaced"
    consumer.close()


def check_losses(folder, cluster, ledger):
    def doctor(node):
        return json.loads(run("doctor", "--json", "--timeout", "2", *at(node))[1])

    # How much room this machine has is not the region's doing.
    well = {"nodes", "quorum", "storage", "repair", "clock", "certificate"}
    until("the region is well", lambda: well <= causes(doctor(cluster.nodes[0]), "ok").keys())
    assert any(one["code"] == "disk" and "free on node" in one["cause"] for one in doctor(cluster.nodes[0])["findings"])
    last = cluster.owner(TOPIC)
    others = [node for node in cluster.nodes if node is not last]
    others[0].kill()
    until("the loss is told", lambda: "is down" in causes(doctor(last), "problem").get("nodes", ""))
    assert "2 of 3 voters" in causes(told("doctor", *at(last), code=1), "warning")["quorum"]
    until("so are its copies", lambda: "replicas: 2 of 3" in run("trace", f"{ledger}:0", TOPIC, *at(last))[1])
    until("and their repair", lambda: "repair" in causes(doctor(last), "warning"), 90)
    out = os.path.join(folder, "hurt.tar.gz")
    assert "it is down" in told("bundle", "--out", out, *at(last), code=1)["missing"].values() and "doctor.json" in opened(out)
    others[1].kill()
    assert "not a majority" in causes(doctor(last), "problem")["quorum"]
    last.kill()
    out = os.path.join(folder, "dead.tar.gz")
    assert "region" in told("bundle", "--out", out, "--config", last.config, *at(last), code=1)["missing"]
    assert "local/config-1.json" in opened(out)


def check_three_nodes(folder):
    keys = Keys(folder, "secret")
    with open(keys.config(f"{folder}/auth.toml")) as auth:
        cluster = Cluster(folder, extra="load_balancer_enabled = false\n" + auth.read())
    try:
        for node in cluster.nodes:
            node.token = keys.token("admin")
        cluster.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
        cluster.http("PUT", "/admin/v2/namespaces/acme/orders", {})
        for node in cluster.nodes:
            until(
                "every node knows the namespace", lambda node=node: node.ask("GET", "/admin/v2/namespaces/acme/orders")[0] == 200
            )
        client = cluster.client(authentication=pulsar.AuthenticationToken(cluster.nodes[0].token))
        ledger, _consumers = check_trace(cluster, client)
        check_top(cluster, client)
        check_bundle(folder, cluster, client, keys)
        client.close()
        check_losses(folder, cluster, ledger)
    finally:
        cluster.stop()


def check_two_regions(folder):
    east, west = joined(folder).values()
    try:
        clients = [east.client(), west.client()]
        consumer = clients[1].subscribe(TOPIC, "there", consumer_name="far")
        producer = clients[0].create_producer(TOPIC, batching_enabled=False)
        local, sent = producer.send(b"a", disable_replication=True), producer.send(b"b")
        got = consumer.receive(10_000).message_id()
        until("west has confirmed it", lambda: told("trace", str(sent), *at(east))["regions"] == {"west": "confirmed"})
        there = told("trace", str(sent), *at(east))["elsewhere"]["west"]
        assert (
            there["position"] == {"ledger": got.ledger_id(), "entry": got.entry_id()}
            and there["subscriptions"]["there"]["consumer"] == "far"
        )
        for known in (got, sent):
            back = told("trace", str(known), TOPIC, *at(west))
            assert (
                back["regions"] == {"east": "origin"} and back["elsewhere"]["east"]["position"]["ledger"] == sent.ledger_id()
            ), back
        assert told("trace", str(local), *at(east))["regions"] == {"west": "excluded"}
        assert "lag" in causes(told("doctor", *at(east)), "ok")
        assert "retention deleted it" in run("trace", f"{sent.ledger_id() - 1}:0", TOPIC, *at(east))[2]

        moved = "persistent://acme/moved/t"
        for region in (east, west):
            assert region.ask("PUT", "/admin/v2/namespaces/acme/moved", {"replication_clusters": ["east", "west"]})[0] in (
                204,
                409,
            )
        clients[0].subscribe(moved, "s", replicate_subscription_state_enabled=True).close()
        until(
            "the home is moved", lambda: run("geo", "switchover", "--to", "west", "--namespace", "acme/moved", *at(east))[0] == 0
        )
        assert told("explain", "subscription", moved, "s", *at(east), code=1)["verdict"] == "elsewhere"

        near = clients[0].subscribe(TOPIC, "near")
        clients[1].close()
        west.stop()
        until("the cut is a cause", lambda: "region-cut" in run("explain", "subscription", TOPIC, "near", *at(east))[1])
        assert told("trace", str(producer.send(b"c")), *at(east))["regions"] == {"west": "waiting"}
        assert "error" in told("trace", str(sent), *at(east))["elsewhere"]["west"]
        assert "lacks 1 message" in causes(told("doctor", *at(east), code=1), "problem")["lag"]
        near.close()
        clients[0].close()
    finally:
        for region in (east, west):
            region.kill()


check_before_a_start(sys.argv[1])
check_three_nodes(sys.argv[1])
check_two_regions(sys.argv[1])
