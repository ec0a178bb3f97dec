"""One node: `$SYS` covers the namespace, and sessions, retained messages and shared groups survive a raise from 1 to 4 shards."""

import json
import queue
import sys
from contextlib import suppress

from mqtt.failover import connect
from region import run, until
from services.fixtures import TIMEOUT, Mqtt, Server, run_checks

NAMESPACE = "public/default"
ROUTE = f"/admin/v2/meridian/mqtt/{NAMESPACE}"
# Each list has one client id for each of four shards, in their order.
METERS = ["meter-0", "meter-1", "meter-5", "meter-3"]
WORKERS = ["worker-0", "worker-3", "worker-2", "worker-1"]
FIGURES = {"clients/connected", "clients/total", "messages/received", "messages/sent", "subscriptions/count", "uptime", "version"}


def session(node, client_id):
    return connect(node, client_id, clean=False, SessionExpiryInterval=0xFFFF_FFFF)  # test data must never expire


def wait_for_shards(node, count):
    def all_run():
        status, summary = node.ask("GET", ROUTE)
        return status == 200 and [shard["error"] for shard in summary["shards"]] == [None] * count

    until(f"{count} shards run", all_run)


def set_shards(node, count):
    # An unused service does not run.
    connect(node, "first").close()
    flags = ["--admin-url", f"http://127.0.0.1:{node.ports['http']}"]
    flags += ["--auth-token", f"token:{node.token}"] if node.token else []
    code, out, error = run("admin", "mqtt", "set-shards", NAMESPACE, "--shards", str(count), *flags)
    assert code == 0, out + error
    wait_for_shards(node, count)


def create_sessions(node):
    for client_ids, topic_filter in ((METERS, "commands"), (WORKERS, "$share/pool/jobs")):
        for client_id in client_ids:
            with session(node, client_id) as client:
                assert client.subscribe(topic_filter, 2).value == 2
    wait_for_sessions(node, "connected")


def wait_for_sessions(node, field):
    """Waits until this field is false or 0 for all meters and workers."""

    def is_clear():
        return not any(
            one[field] for one in node.http("GET", f"{ROUTE}/sessions")["items"] if one["clientId"] in METERS + WORKERS
        )

    until(f"no session has '{field}'", is_clear)


def texts(label):
    return [f"{label}-{number}".encode() for number in range(8)]


def publish(node, label):
    with session(node, "sender") as sender:
        assert not sender.publish("config", label, retain=True).is_failure
        sent = [sender.paho.publish(topic, text, 2) for text in texts(label) for topic in ("commands", "jobs")]
        assert not any(sender.wait(message.mid).is_failure for message in sent)


def take_jobs(workers, label):
    """Returns how many each worker got."""
    jobs = [[] for _ in workers]

    def have_all():
        for worker, own in zip(workers, jobs, strict=True):
            with suppress(queue.Empty):
                own.append(worker.messages.get_nowait().payload)
        return sum(map(len, jobs)) >= len(texts(label))

    until(f"the workers get the jobs '{label}'", have_all, TIMEOUT)
    assert sorted(job for own in jobs for job in own) == texts(label), jobs
    return [len(own) for own in jobs]


def check_sessions(node, label):
    """The offline sessions of all four shards have exactly the messages of `publish`, and get new ones."""
    shards = {one["clientId"]: one["shard"] for one in node.http("GET", f"{ROUTE}/sessions")["items"]}
    assert [shards[client_id] for client_id in METERS + WORKERS] == [0, 1, 2, 3] * 2, shards
    # The group's backlog goes to the first worker, which is not in the shard of the queue.
    meters, workers = ([session(node, client_id) for client_id in reversed(ids)] for ids in (METERS, WORKERS))
    assert all(client.session_present for client in meters + workers)
    take_jobs(workers, label)
    for meter in meters:
        meter.subscribe("config")
        assert (got := [message.payload for message in meter.take(9)]) == [*texts(label), label.encode()], got
        meter.wait(meter.paho.unsubscribe("config")[1])
    publish(node, "live")
    assert all(shares := take_jobs(workers, "live")), shares
    for meter in meters:
        assert (got := [message.payload for message in meter.take(8)]) == texts("live"), got
    wait_for_sessions(node, "inFlight")
    for client in meters + workers:
        client.close()
        assert client.messages.empty()
    wait_for_sessions(node, "connected")


def read_figures(client):
    client.subscribe("$SYS/broker/#", 0)
    figures = {}
    while not figures.keys() >= FIGURES:
        [message] = client.take(1)
        figures[message.topic.removeprefix("$SYS/broker/")] = message.payload.decode()
    return figures


def check_sys(node):
    with Mqtt(node, "watcher") as watcher:
        watcher.subscribe(f"$SYS/brokers/{node.name}/clients/+/+", 1)
        for client_id in METERS:
            session(node, client_id).close()
            for message, event in zip(watcher.take(2), ("connected", "disconnected"), strict=True):
                assert (message.topic, message.qos) == (f"$SYS/brokers/{node.name}/clients/{client_id}/{event}", 0), message.topic
                assert json.loads(message.payload)["clientid"] == client_id, message.payload
        expected = {"clients/connected": "1", "clients/total": "9", "subscriptions/count": "10"}
        until(f"$SYS has {expected}", lambda: read_figures(watcher).items() >= expected.items())
        figures = read_figures(watcher)
    assert figures["version"].lower().startswith("meridian") and figures["uptime"].endswith(" seconds"), figures
    return figures


def one_shard(node):
    assert node.http("GET", f"{ROUTE}/shards") == 1
    create_sessions(node)
    check_sys(node)


def raised_to_four(node):
    publish(node, "queued")
    set_shards(node, 4)
    check_sessions(node, "queued")
    node.http("DELETE", f"{ROUTE}/sessions/sender")
    figures = check_sys(node)
    assert int(figures["messages/received"]) >= 17 and int(figures["messages/sent"]) >= 84, figures


def restarted(node):
    publish(node, "stored")
    node.kill()
    node.start()
    wait_for_shards(node, 4)
    check_sessions(node, "stored")


def invalid_counts(node):
    for count in (0, 2, 5, 32, -1, "many"):
        assert 400 <= node.ask("POST", f"{ROUTE}/shards", count)[0] < 500, count
    assert node.http("GET", f"{ROUTE}/shards") == 4


if __name__ == "__main__":
    server = Server(sys.argv[1])
    run_checks([one_shard, raised_to_four, restarted, invalid_counts], [server], server)
