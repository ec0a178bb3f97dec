"""Policies, streams and consistent hashing through moved topics, lost nodes, an export, a restore and a failover."""

import json
import os
import sys
from pathlib import Path

from backups import Operator
from pika.exceptions import ChannelClosedByBroker
from region import run, until
from services.fixtures import Regions, Server, ThreeNodes, amqp_channel, amqp_take, run_checks
from services.primary_region import is_replicated
from services.streams import POLICIES, STREAM, Reader, channel_of, check_state, create_state, fill, length, numbered
from tokens import Keys

TOPICS = "/admin/v2/persistent/public/default"
NODES = []


def folder(name):
    os.makedirs(path := f"{sys.argv[1]}/{name}")
    return path


def server(name, *flags):
    NODES.append(Server(folder(name), "standalone", *flags))
    return NODES[-1]


def admin(node, *words, stdin=None):
    code, out, error = run("admin", "--admin-url", f"http://127.0.0.1:{node.ports['http']}", *words, stdin=stdin)
    assert code == 0, error
    return out


def lost_nodes():
    cluster = ThreeNodes(folder("three"))
    NODES.extend(cluster.nodes)
    shards, host = create_state(cluster.nodes[0]), cluster.service_host("amqp")
    name = next(f"s{n}" for n in range(100) if cluster.owner(f"persistent://public/default/s{n}") is not host)
    channel, topic = channel_of(host), f"persistent://public/default/{name}"
    channel.queue_declare(name, durable=True, arguments=STREAM)
    producer = host.client().create_producer(topic, batching_enabled=True, block_if_queue_full=True)
    for number in range(6000):
        producer.send_async(str(number).encode(), lambda *_: None)
    producer.flush()
    reader = Reader(channel, name, 7, prefetch=500)
    assert reader.take(93) == numbered(range(7, 100))
    (owner := cluster.owner(topic)).kill()
    assert reader.take(5900) == numbered(range(100, 6000))
    owner.start()
    channel.connection.close()
    (host := cluster.service_host("amqp")).kill()
    check_state(cluster.any(), shards)
    host.start()


def trimmed_stream(node):
    """Its log starts at offset 5, so a copy that counted its own messages would have other offsets."""
    channel = channel_of(node)
    channel.queue_declare("trimmed", durable=True, arguments=STREAM)
    fill(channel, "trimmed", range(5))
    node.http("DELETE", f"{TOPICS}/trimmed/truncate")
    fill(channel, "trimmed", [5, 6])


def check_trimmed(node, gap=0):
    fill(channel := channel_of(node), "trimmed", [7])
    assert (got := Reader(channel, "trimmed", 0).take(3)) == [*numbered([5, 6]), (7 + gap, b"7")], got


def restore():
    source, target, backups = server("source"), server("target"), folder("backups")
    shards = create_state(source)
    trimmed_stream(source)
    Operator([source], backups).backup("--tenant", "public")
    Operator([target], backups).do("restore", "--existing", "keep")
    check_state(target, shards)
    check_trimmed(target)


def verbs_and_export():
    node = server("export")
    create_state(node)
    channel_of(node).exchange_declare("by-user", "x-consistent-hash", arguments={"hash-header": "user"})
    flags = ("--pattern", "", "--definition", '{"max-age":"7D"}', "--apply-to", "streams", "--priority", "-2")
    admin(node, "amqp", "set-policy", "public/default", "a/ü b", *flags)
    admin(node, "amqp", "set-policy", "public/default", "dry", *flags, "--dry-run")
    admin(node, "amqp", "delete-policy", "public/default", "cap")
    assert [one["name"] for one in json.loads(admin(node, "amqp", "policies", "public/default", "-o", "json"))] == ["a/ü b"]

    def exported(local):
        out = admin(node, "export", "--namespace", f"public/{local}", "-o", "json")
        return json.loads(out)["tenants"]["public"]["namespaces"][local]["amqp"]

    file = json.dumps({"tenants": {"public": {"namespaces": {"copy": {"amqp": exported("default")}}}}})
    admin(node, "apply", "-", "--yes", stdin=file)
    assert exported("copy") == exported("default") and "hash-header" in file and "100Y" in file, file
    assert admin(node, "apply", "-", "--yes", stdin=file) == "no changes\n"
    assert node.http("GET", "/admin/v2/meridian/amqp/public/copy/queues/history")["policy"] == "a/ü b"


def permissions_and_default_time_out():
    keys = Keys(path := folder("keys"), "secret")
    config = Path(keys.config(f"{path}/auth.toml"))
    config.write_text(config.read_text() + "\n[server]\namqp_consumer_timeout_ms = 1500\n")
    node = server("secured", "--config", str(config))
    node.token = keys.token("admin")
    for action in ("produce", "consume"):
        node.http("POST", f"/admin/v2/namespaces/public/default/permissions/{action}", [action])
        assert node.ask("PUT", f"{POLICIES}/p", {}, keys.token(action))[0] == 403
    producer, consumer = (amqp_channel(node, login=("", f"token:{keys.token(role)}")) for role in ("produce", "consume"))
    producer.queue_declare("log", durable=True, arguments=STREAM)
    fill(producer, "log", range(2))
    assert Reader(consumer, "log", 1).take(1) == numbered([1])
    try:
        Reader(producer, "log", "first")
    except ChannelClosedByBroker as error:
        assert error.reply_code == 403, error
    else:
        raise AssertionError("a producer reads the stream")
    producer.queue_declare("work")
    fill(producer, "work", [0])
    amqp_take(consumer, "work", 1, auto_ack=False)
    until("the held message returns", lambda: length(producer, "work") == 1)


def failover():
    regions = Regions(folder("regions"))
    east, west = regions.nodes
    NODES.extend(regions.nodes)
    replication = "/admin/v2/namespaces/public/default/replication"
    east.http("POST", replication, ["east"])
    trimmed_stream(east)
    url = f"http://127.0.0.1:{east.ports['http']}"
    code, *said = run(
        "geo", "protect", "--namespace", "public/default", "--primary", "east", "--standby", "west", "--admin-url", url
    )
    assert code == 0, said
    shards = create_state(east)
    until("west has everything", lambda: is_replicated(east))
    east.kill()
    NODES.remove(east)
    regions.geo("failover", "west")
    check_state(west, shards)
    check_trimmed(west, gap=2 << 32)  # West is region 2.


if __name__ == "__main__":
    run_checks([restore, verbs_and_export, permissions_and_default_time_out, failover, lost_nodes], NODES)
