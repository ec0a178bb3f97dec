"""The state of topics and the metadata count against a tenant's memory: on one node, on three, and after a region failover."""

import struct
import sys
from collections import Counter
from contextlib import closing

from cluster import Cluster
from kafka.kafka_wire import batch, string
from quotas.quota_clients import start_server
from region import run, until
from services import state_fillers as state
from services import topic_fillers
from services.fixtures import Server, run_checks
from services.state_fillers import Namespace, RefusedError, fill
from services.tenant_quotas import Tenant
from services.topic_fillers import EXCLUSIVE, PROPERTIES, Client
from tokens import Keys

MIB = 1 << 20
POLICY_VIOLATION = 44
# What a namespace's idle transactional ids take of its tenant's memory, however many they are.
ID_SUM_BYTES = 256
DURABLE = ("subscriptions", "delays")


def kinds(tenant, *nodes):
    """The sum over the nodes, without the kinds that are 0."""
    reports = (node.http("GET", f"/admin/v2/tenants/{tenant}/throttling") for node in nodes)
    return sum((Counter(report["memory"]["kinds"]) for report in reports), Counter())


def refusal(call):
    try:
        call()
    except RefusedError as error:
        return str(error)
    return ""


def delete_and_expect_zero(tenant, *nodes):
    """A later tenant of the same name has the same account, and would show a charge that is left."""
    path = f"/admin/v2/tenants/{tenant}"
    nodes[0].http("DELETE", f"{path}?force=true")
    nodes[0].http("PUT", path, {"allowedClusters": [nodes[0].name]})
    until("all nodes know the tenant", lambda: all(node.ask("GET", path)[0] == 200 for node in nodes))
    until("the account is empty", lambda: not kinds(tenant, *nodes))


def every_kind_is_charged_and_refused(server, *_):
    Tenant(server, "plant", maxMemoryBytes=4 * MIB)
    namespace, path = Namespace(server, "plant/a"), "/admin/v2/persistent/plant/a"
    refusals = fill([filler(namespace) for filler in topic_fillers.FILLERS], 40)
    assert all(steps and "maxMemoryBytes" in error for steps, error in refusals), refusals
    used = kinds("plant", server)
    assert used.keys() >= {*DURABLE, "transactions", "metadata"} and used.total() < 6 * MIB, used
    server.http("POST", "/admin/v2/tenants/plant", {"allowedClusters": [server.name], "maxMemoryBytes": MIB})
    for owner in (f"{path}/t", f"{path}/pending/subscription/s0", "/admin/v2/namespaces/plant/a"):
        status, body = server.ask("PUT", f"{owner}/properties", PROPERTIES)
        assert status == 412 and "maxMemoryBytes" in str(body), (owner, status, body)
    server.http("POST", "/admin/v2/namespaces/plant/a/messageTTL", 3600)
    server.http("DELETE", "/admin/v2/schemas/plant/a/typed0/schema")
    server.http("DELETE", "/admin/v2/namespaces/plant/a-0")
    namespace.held.pop().close()
    delete_and_expect_zero("plant", server)


def acls_are_refused_except_denials(_east, _west, _cluster, server):
    Tenant(server, "plant", maxMemoryBytes=64 << 10)
    [(steps, error)] = fill([topic_fillers.acls(Namespace(server, "plant/a"))], 100)
    assert steps and "maxMemoryBytes" in error, error
    denial = {"role": "r0", "resource": "topic", "name": "t", "operation": "read", "effect": "deny"}
    server.http("POST", "/admin/v2/meridian/acls/plant/a", {"create": [denial]})


def exceed_the_reserve(tenant):
    for number in range(24):
        tenant.server.http("PUT", f"/admin/v2/namespaces/{tenant.namespace}{number}", {"properties": PROPERTIES})
    tenant.limit(maxMemoryBytes=1)


def dispatch_pauses_and_consumers_still_drain(server, *_):
    tenant = Tenant(server, "slow")
    stuck, working, skipping = (Client(server, "slow/iot/t") for _ in range(3))
    stuck.subscribe(0)
    working.subscribe(1)
    skipping.subscribe(2, EXCLUSIVE)
    ids = stuck.publish(600)
    skipping.acknowledge(2, [{**one, "ack_set": 1} for one in ids[:150]])
    exceed_the_reserve(tenant)

    def sent():
        subscriptions = server.stats(stuck.topic)["subscriptions"]
        return [subscriptions[f"s{number}"]["msgOutCounter"] for number in range(3)]

    for number, client in enumerate((stuck, working, skipping)):
        client.flow(number)
    for _ in ids:
        working.raw.send("ack", consumer_id=1, type=0, message_id=working.raw.wait_for("message")["message_id"])
    assert sent() == [100, 600, 150], sent()
    for number in range(24):
        server.http("DELETE", f"/admin/v2/namespaces/slow/iot{number}")
    until("free memory resumes dispatch", lambda: sent() == [600, 600, 600])


def producers_and_pending_acks_are_limited(server, *_):
    tenant, namespace = Tenant(server, "busy"), Namespace(server, "busy/a")
    server.http("POST", "/admin/v2/namespaces/busy/iot/deduplication", True)
    client, kafka = Client(server, "busy/iot/t"), namespace.kafka()
    client.subscribe(0, EXCLUSIVE)
    ids = [one for _ in range(100) for one in client.publish(11)]
    assert not any(kafka.produce("t", batch(b"x", producer=(number, 0, 0)))[0] for number in range(100))
    exceed_the_reserve(tenant)
    assert [kafka.produce("t", batch(b"x", producer=own))[0] for own in ((100, 0, 0), (0, 0, 1))] == [POLICY_VIOLATION, 0]
    assert "maxMemoryBytes" in refusal(lambda: client.publish(1))
    txn = client.begin()
    client.call("add_subscription_to_txn", subscription={"topic": client.topic, "subscription": "s0"}, **txn)
    client.acknowledge(0, ids[:1000], **txn)
    assert "above its memory limit" in refusal(lambda: client.acknowledge(0, ids[1000:], **txn))
    client.call("end_txn", action=0, **txn)
    until("the commit frees them", lambda: not kinds("busy", server)["transactions"])


def leave_state(server, topic):
    """Holes and delayed messages, which the next owner loads."""
    with closing(Client(server, topic)) as client:
        client.subscribe(0)
        server.http("POST", f"/admin/v2/persistent/{topic}/subscription/s0/replicatedSubscriptionStatus", True)
        client.acknowledge(0, client.publish(600)[1::2])
        client.delay(300)


def suspension_unloads_and_loses_nothing(server, *_):
    tenant, namespace = Tenant(server, "paused"), Namespace(server, "paused/a")
    leave_state(server, "paused/a/t")

    def init_producer():
        with closing(namespace.kafka()) as kafka:
            return struct.unpack(">ihqh", kafka.call(state.INIT_PRODUCER_ID, 0, string("app") + struct.pack(">i", 60_000)))[1:]

    until("the coordinator is ready", lambda: init_producer()[0] == 0)
    _, producer_id, epoch = init_producer()

    def suspend():
        tenant.limit(suspended=True)
        left = {"metadata": kinds("paused", server)["metadata"], "transactions": ID_SUM_BYTES}
        until("only metadata and the sum of the ids' sizes are left", lambda: kinds("paused", server) == left)

    suspend()
    tenant.limit(suspended=False)
    assert init_producer() == (0, producer_id, epoch + 1)
    until("the backlog is loaded again", lambda: kinds("paused", server)["topics"])
    assert server.stats("persistent://paused/a/t")["subscriptions"]["s0"]["msgBacklog"] == 600
    suspend()
    delete_and_expect_zero("paused", server)


def hold_entries(node, topic):
    """Returns a consumer that has the unacknowledged entries of `leave_state`."""
    client = Client(node, topic)
    until("the topic is served", lambda: not refusal(lambda: client.subscribe(0)))
    client.flow(0)
    for _ in range(300):
        client.raw.wait_for("message")
    return client


def charges_follow_the_owner(_east, _west, cluster, _):
    nodes, topic = cluster.nodes, "moved/iot/t"
    Tenant(nodes[0], "moved")
    owner = cluster.owner(f"persistent://{topic}")
    others = [node for node in nodes if node is not owner]
    leave_state(owner, topic)
    coordinator = cluster.owner("persistent://pulsar/system/transaction_coordinator_assign-partition-0")
    with closing(Client(coordinator, topic)) as client:
        for _ in range(8):
            client.begin()
    client = hold_entries(owner, topic)
    until("all nodes charge the same metadata", lambda: len({kinds("moved", node)["metadata"] for node in nodes}) == 1)
    until("the delays are indexed", lambda: kinds("moved", owner)["delays"])
    before = kinds("moved", *nodes)
    assert before["subscriptions"] > 300 * 200 and before["transactions"] > 8 * 3000, before
    assert not kinds("moved", *others).keys() & {*DURABLE, "topics"}

    owner.kill()
    until("the topic moves", lambda: cluster.owner(client.topic) is not owner, 60)
    with closing(hold_entries(cluster.owner(client.topic), topic)):
        same = ("subscriptions", "transactions")
        until("the survivors charge the same", lambda: all(kinds("moved", *others)[kind] == before[kind] for kind in same), 60)
    owner.start()
    until("the restarted node charges the metadata", lambda: len({kinds("moved", node)["metadata"] for node in nodes}) == 1)
    delete_and_expect_zero("moved", *nodes)


def a_standby_charges_what_it_takes_over(east, west, *_):
    def geo(node, *words):
        code, out, err = run("geo", *words, "--tenant", "acme", "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
        assert code == 0, out + err

    Tenant(east, "acme", maxMemoryBytes=64 * MIB)
    for own, other in ((east, west), (west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    geo(east, "protect", "--primary", "east", "--standby", "west")
    east.http("PUT", "/admin/v2/namespaces/acme/iot/properties", PROPERTIES)
    leave_state(east, "acme/iot/t")
    client = hold_entries(east, "acme/iot/t")

    def has_caught_up():
        status, stats = west.ask("GET", "/admin/v2/persistent/acme/iot/t/stats")
        return status == 200 and (stats["msgInCounter"], stats["subscriptions"].get("s0", {}).get("msgBacklog")) == (900, 600)

    until("west has the messages and acknowledgements", has_caught_up)
    before = kinds("acme", east)
    east.kill()
    client.close()
    geo(west, "failover", "--to", "west", "--accept-loss")
    with closing(hold_entries(west, "acme/iot/t")):
        same = (*DURABLE, "metadata")
        until("west charges the same", lambda: all(0.9 < kinds("acme", west)[kind] / before[kind] < 1.1 for kind in same))
    east.start()
    until("east learns of the failover", lambda: east.http("GET", "/admin/v2/meridian/geo/homes/acme/iot")["home"] == "west")
    geo(west, "unprotect")
    delete_and_expect_zero("acme", west)


if __name__ == "__main__":
    regions = [
        Server(sys.argv[1], name, "--region-number", str(number), protocols=("kafka",))
        for number, name in enumerate(("east", "west"), 1)
    ]
    three = Cluster(sys.argv[1], "north", number=3)
    secure = start_server(sys.argv[1], Keys(sys.argv[1], "secret"), "secure")
    checks = [
        every_kind_is_charged_and_refused,
        dispatch_pauses_and_consumers_still_drain,
        producers_and_pending_acks_are_limited,
    ]
    checks += [suspension_unloads_and_loses_nothing, charges_follow_the_owner, a_standby_charges_what_it_takes_over]
    run_checks([*checks, acls_are_refused_except_denials], [*regions, *three.nodes, secure], *regions, three, secure)
