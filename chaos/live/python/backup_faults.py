"""Backups of three nodes while things happen: clients at work, `kill -9` of the backup, of a node and of a restore, two backups
at once, and trimming that overtakes one. Dispatch and publish rates hold a command where the test wants it."""

import json
import signal
import sys
import threading

import pulsar
from backups import EARLIEST, Operator, backlog, ended, files, furnish, numbered, path, payloads, publish
from cluster import Cluster
from region import until

LARGE = numbered(0, 600, 30_000)


def subscriptions(cluster, topic):
    return cluster.answered("GET", f"{path(topic)}/stats")["subscriptions"]


def owner(cluster, topic):
    """Others send changes of a topic on to it."""
    return cluster.owner(f"persistent://{topic}")


def slow(cluster, topic, messages):
    cluster.http("POST", f"{path(topic)}/subscriptionDispatchRate?isGlobal=false", {"dispatchThrottlingRateInMsg": messages})


def quick(cluster, topic):
    until("the rate is lifted", lambda: cluster.any().ask("DELETE", f"{path(topic)}/subscriptionDispatchRate")[0] == 204)


def readers(cluster, topic):
    return [one["msgOutCounter"] for name, one in subscriptions(cluster, topic).items() if "backup" in name]


def subscribe(cluster, topic):
    owner(cluster, topic).http("PUT", f"{path(topic)}/subscription/s", "earliest")
    until("all nodes know it", lambda: all(node.ask("GET", f"{path(topic)}/stats")[0] == 200 for node in cluster.nodes))


def a_pipeline_loses_nothing(cluster, client, operator):
    """A worker takes from `z` and publishes to `a` before it acknowledges: every number is open in one of them."""
    furnish(cluster.any(), "busy/work")
    subscribe(cluster, "busy/work/a")
    subscribe(cluster, "busy/work/z")
    done, receipts = threading.Event(), []

    def work():
        source, sink = client.create_producer("busy/work/z"), client.create_producer("busy/work/a")
        consumer = client.subscribe("busy/work/z", "s", initial_position=EARLIEST)
        while not done.is_set():
            receipts.append(source.send(str(len(receipts)).encode()))
            message = consumer.receive(30_000)
            sink.send(message.data())
            consumer.acknowledge(message)

    worker = threading.Thread(target=work)
    worker.start()
    try:
        until("acknowledgements", lambda: subscriptions(cluster, "busy/work/z")["s"]["lastAckedTimestamp"])
        before = len(receipts)
        operator.backup("--tenant", "busy")
    finally:
        done.set()
        worker.join()
    operator.restore("--tenant", "busy", "--into", "calm")
    left = {int(payload) for name in "az" for payload in backlog(client, f"calm/work/{name}", "s")}
    assert left == set(range(len(left))) and len(left) >= before, (before, sorted(left))


def trimming_overtakes(cluster, client, operator):
    topic = "brief/work/t"
    furnish(cluster.any(), "brief/work")
    subscribe(cluster, topic)
    publish(client, topic, numbered(0, 200))
    slow(cluster, topic, 1)
    backup = operator.start("backup", "--tenant", "brief", "--apply-tenant-limits")
    until("the backup reads", lambda: any(readers(cluster, topic)))
    backup.send_signal(signal.SIGSTOP)
    owner(cluster, topic).http("DELETE", f"{path(topic)}/truncate")
    publish(client, topic, numbered(200, 210))
    quick(cluster, topic)
    backup.send_signal(signal.SIGCONT)
    ended(backup)
    operator.restore("--tenant", "brief", "--into", "after")
    assert backlog(client, "after/work/t", "s") == numbered(200, 210)


def a_killed_backup_leaves_no_harm(cluster, client, operator):
    furnish(cluster.any(), "acme/orders")
    for name in ("large", "small"):
        subscribe(cluster, f"acme/orders/{name}")
    publish(client, "acme/orders/large", LARGE)
    publish(client, "acme/orders/small", numbered(0, 100))
    owner(cluster, "acme/orders/large").http("POST", path("acme/orders/large/subscription/s/skip/50"))
    slow(cluster, "acme/orders/small", 1)
    backup = operator.start("backup", "--tenant", "acme", "--apply-tenant-limits")
    until("pieces are written", lambda: len(files(f"{operator.place}/pieces")) >= 2 and readers(cluster, "acme/orders/small"))
    operator.refused("was running", "prune", "--keep", "1", code=75)
    backup.kill()
    backup.wait()
    until("its subscription is gone", lambda: list(subscriptions(cluster, "acme/orders/small")) == ["s"])
    assert operator.states() == ["unfinished"]
    operator.refused("only one that has not finished", "restore")
    operator.do("prune", "--keep", "1", "--dead-after", "0s")
    assert files(operator.place) == []


def two_at_once_outlast_a_node(cluster, operator):
    backups = [operator.start("backup", "--tenant", "acme", "--apply-tenant-limits") for _ in range(2)]
    until("both read", lambda: len([count for count in readers(cluster, "acme/orders/small") if count]) == 2)
    node = owner(cluster, "acme/orders/small")
    node.kill()
    quick(cluster, "acme/orders/small")
    assert [json.loads(ended(backup))["size"]["messages"] for backup in backups] == [700, 700]
    node.start()
    operator.do("prune", "--keep", "1")
    assert operator.backup("--tenant", "acme")["added"]["bytes"] == 0
    operator.do("verify")


def a_killed_restore_goes_on(cluster, client, operator):
    """The backup's policies would drop or refuse its own messages: they act only when all is there."""
    namespace = "/admin/v2/namespaces/acme/orders"
    cluster.http("POST", f"{namespace}/deduplication", True)
    cluster.http("POST", f"{namespace}/backlogQuota", {"limitSize": 100_000, "policy": "producer_exception"})
    cluster.http("POST", f"{namespace}/subscriptionTypesEnabled", ["Failover"])
    cluster.http("POST", path("acme/orders/large/maxMessageSize"), 1000)
    until("all nodes know", lambda: all(one.http("GET", path("acme/orders/large/maxMessageSize")) for one in cluster.nodes))
    operator.backup("--tenant", "acme")
    tenant = {"allowedClusters": [cluster.name]}
    cluster.http("PUT", "/admin/v2/tenants/copy", tenant | {"publishRate": {"publishThrottlingRateInMsg": 20}})
    wish = ("--into", "copy", "--existing", "keep")
    restore = operator.start("restore", *wish)

    def stored(name):
        status, answer = cluster.any().ask("GET", path(f"copy/orders/{name}/internalStats"))
        return answer["numberOfEntries"] if status == 200 else 0

    until("the restore publishes", lambda: stored("large") and stored("small"))
    operator.refused("another restore", "restore", *wish)
    restore.kill()
    restore.wait()
    assert stored("large") < len(LARGE)
    cluster.http("POST", "/admin/v2/tenants/copy", tenant | {"publishRate": {"publishThrottlingRateInMsg": -1}})
    assert "messages more" in operator.do("restore", *wish)
    operator.do("restore", "--verify", *wish)
    assert cluster.http("GET", "/admin/v2/namespaces/copy/orders/backlogQuotaMap")["destination_storage"]["limitSize"] == 100_000
    consumer = client.subscribe("copy/orders/large", "s", consumer_type=pulsar.ConsumerType.Failover)
    assert [consumer.receive(30_000).data() for _ in LARGE[50:]] == LARGE[50:]
    cluster.http("DELETE", "/admin/v2/namespaces/copy/orders/subscriptionTypesEnabled")
    until(
        "readers may come",
        lambda: all(not one.http("GET", "/admin/v2/namespaces/copy/orders/subscriptionTypesEnabled") for one in cluster.nodes),
    )
    assert payloads(client, "copy/orders/large") == LARGE


def main():
    folder = sys.argv[1]
    cluster = Cluster(folder)
    try:
        client = cluster.client()
        a_pipeline_loses_nothing(cluster, client, Operator(cluster.nodes, f"{folder}/first"))
        trimming_overtakes(cluster, client, Operator(cluster.nodes, f"{folder}/first"))
        operator = Operator(cluster.nodes, f"{folder}/second")
        a_killed_backup_leaves_no_harm(cluster, client, operator)
        two_at_once_outlast_a_node(cluster, operator)
        a_killed_restore_goes_on(cluster, client, operator)
        client.close()
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
