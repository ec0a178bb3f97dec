"""Each reason for which nothing arrives is made to happen with the official client, on a region of three nodes that asks who is
there; `meridian explain subscription` names it, with its exit code."""

import datetime
import json
import sys

import pulsar
from cluster import Cluster
from region import run, until
from tokens import Keys

NAMESPACE = "/admin/v2/namespaces/acme/orders"
SHARED = {"consumer_type": pulsar.ConsumerType.Shared}
BY_KEY = {"consumer_type": pulsar.ConsumerType.KeyShared}

folder = sys.argv[1]
keys = Keys(folder, "secret")
with open(keys.config(f"{folder}/auth.toml")) as auth:
    cluster = Cluster(folder, extra="load_balancer_enabled = false\n" + auth.read())
boss = keys.token("admin")
for node in cluster.nodes:
    node.token = boss
# One node for all changes: it shows each of them when it has answered.
first = cluster.nodes[0]
first.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["owner"], "allowedClusters": ["east"]})
first.http("PUT", NAMESPACE, {})
for node in cluster.nodes:
    until("every node knows the namespace", lambda node=node: node.ask("GET", NAMESPACE)[0] == 200)
client = cluster.client(authentication=pulsar.AuthenticationToken(boss))


def explain(topic, *more, name="s", token=boss):
    url = f"http://127.0.0.1:{cluster.nodes[1].ports['http']}"
    return run("explain", "subscription", full(topic), name, *more, "--admin-url", url, "--auth-token", f"token:{token}")


def expect(topic, level, code, words, *more, **options):
    """Waits until the gravest finding is this one; people are told the same as programs."""

    def is_named():
        ended, out, error = explain(topic, "--json", *more, **options)
        assert out, (ended, error)
        found = json.loads(out)["topics"][0]["findings"][0]
        print(topic, ended, found)
        return (found["level"], found["code"], ended) == (level, code, int(level == "problem")) and words in json.dumps(found)

    until(f"{topic} is explained by {code}", is_named)
    assert f"{code}: " in explain(topic, *more, **options)[1]


def full(topic):
    return topic if "://" in topic else f"persistent://acme/orders/{topic}"


def at_owner(topic, method, rest, value=None):
    owner, path = cluster.owner(full(topic)), f"/admin/v2/persistent/acme/orders/{topic}/{rest}"
    until(f"the owner takes {path}", lambda: owner.ask(method, path, value)[0] < 300)


def last_ledger(topic):
    return first.http("GET", f"/admin/v2/persistent/acme/orders/{topic}/lastMessageId")["ledgerId"]


def subscribe(topic, name="s", **options):
    return client.subscribe(full(topic), name, **options)


def publish(topic, count, size=1, keyed=False, **options):
    producer = client.create_producer(full(topic), batching_enabled=False, block_if_queue_full=True)
    for number in range(count):
        producer.send_async(b"x" * size, None, **options, **({"partition_key": f"k{number}"} if keyed else {}))
    producer.flush()
    return producer


def check_absences():
    expect("nowhere", "problem", "no-topic", "topics list acme/orders")
    subscribe("left").close()
    publish("left", 3)
    expect("left", "problem", "no-consumer", "start one")
    expect("left", "problem", "no-subscription", "it has s", name="it's")
    idle = subscribe("idle")
    expect("idle", "note", "no-producer", "never")
    producer = publish("idle", 1)
    message = idle.receive(10_000)
    expect("idle", "warning", "unacked", f"{message.message_id().ledger_id()}:0")
    idle.acknowledge(message)
    expect("idle", "ok", "caught-up", "nothing waits")
    producer.close()
    # This client does not know the command for the end of a topic, and would drop its connection.
    idle.close()
    at_owner("idle", "POST", "terminate")
    expect("idle", "note", "terminated", "no more messages")


def check_consumers():
    kept = [subscribe("permits", consumer_name="sleepy", receiver_queue_size=2)]
    publish("permits", 10)
    expect("permits", "problem", "no-permits", "sleepy")

    kept.append(subscribe("unacked", consumer_name="hoarder", **SHARED))
    at_owner("unacked", "POST", "maxUnackedMessagesOnConsumer", 3)
    publish("unacked", 10)
    expect("unacked", "problem", "unacked-limit", "limit of 3")

    kept.append(subscribe("keys", consumer_name="holder", **BY_KEY))
    publish("keys", 50, keyed=True)
    for _ in range(50):
        kept[-1].receive(10_000)
    kept.append(subscribe("keys", consumer_name="newcomer", **BY_KEY))
    publish("keys", 50, keyed=True)
    expect("keys", "problem", "held-key", "holder")

    sticky = pulsar.ConsumerKeySharedPolicy(key_shared_mode=pulsar.KeySharedMode.Sticky, sticky_ranges=[(0, 99)])
    kept.append(subscribe("sticky", key_shared_policy=sticky, **BY_KEY))
    publish("sticky", 20, keyed=True)
    expect("sticky", "problem", "unowned-keys", "65436")

    kept += [subscribe("pair", consumer_name=name, consumer_type=pulsar.ConsumerType.Failover) for name in ("a", "b")]
    expect("pair", "note", "standby", "gets everything")

    reader = client.create_reader(full("long"), pulsar.MessageId.earliest, receiver_queue_size=4)
    publish("long", 100)
    for _ in range(10):
        reader.read_next(10_000)
    [name] = first.stats(full("long"))["subscriptions"]
    assert "behind: this reader is " in explain("long", name=name)[1]

    with cluster.owner(full("deaf")).raw(seconds=30).log_in(token=boss) as deaf:
        deaf.send("subscribe", topic=full("deaf"), subscription="s", type=0, consumer_id=1, request_id=1)
        deaf.wait_for("success")
        deaf.send("flow", consumer_id=1, permits=1000)
        publish("deaf", 24, size=1 << 20)
        expect("deaf", "problem", "connection-full", "takes nothing more")


def check_rules():
    kept = [subscribe("later", **SHARED)]
    publish("later", 2, deliver_after=datetime.timedelta(hours=1))
    expect("later", "note", "delayed", "2 messages for later; the next is due in 59 min")

    kept.append(subscribe("slow"))
    at_owner(
        "slow",
        "POST",
        "dispatchRate",
        {"dispatchThrottlingRateInMsg": 1, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 1},
    )
    publish("slow", 100)
    expect("slow", "problem", "quota", "dispatchRate of topic persistent://acme/orders/slow: 1 messages/s")

    kept.append(subscribe("stale"))
    publish("stale", 2)
    at_owner(
        "stale", "POST", "subscription/s/expireMessages", {"ledgerId": last_ledger("stale"), "entryId": 1, "isExcluded": True}
    )
    expect("stale", "warning", "expired", "2 messages expired")

    subscribe("crammed", "forgotten").close()
    publish("crammed", 3, size=1000)
    kept.append(subscribe("crammed"))
    at_owner("crammed", "POST", "backlogQuota", {"limitSize": 1000, "limitTime": -1, "policy": "producer_request_hold"})
    expect("crammed", "problem", "backlog-quota", "subscription forgotten")

    rule = {"ledgerId": -1, "entryId": -1, "properties": {"jms.selector": "colour = 'red'"}}
    publish("picky", 4, properties={"colour": "blue"})
    at_owner("picky", "PUT", "subscription/s", rule)
    kept.append(subscribe("picky"))
    expect("picky", "problem", "filter", "has rejected 4 messages")

    first.http("PUT", "/admin/v2/persistent/acme/orders/split/partitions", 6)
    for node in cluster.nodes:
        until(
            "the partitions are known",
            lambda node=node: node.ask("GET", "/admin/v2/persistent/acme/orders/split/partitions")[1].get("partitions"),
        )
    kept += [subscribe(f"split-partition-{index}", receiver_queue_size=2) for index in range(6)]
    publish("split-partition-4", 10)
    expect("split", "problem", "no-permits", "")
    parts = json.loads(explain("split", "--json")[1])["topics"]
    assert len(parts) == 6 and parts[0]["topic"] == full("split-partition-4"), parts

    fleeting = "non-persistent://acme/orders/now"
    kept.append(subscribe(fleeting, receiver_queue_size=2))
    publish(fleeting, 20)
    expect(fleeting, "warning", "dropped", "noPermits")


def check_rights():
    app, owner = keys.token("app"), keys.token("owner")
    expect("left", "problem", "no-right", "grant-permission acme/orders --role app --actions consume", token=app)
    first.http("POST", f"{NAMESPACE}/permissions/app", ["produce"])
    expect("left", "problem", "no-right", "--role app --actions consume", token=app)
    expect("left", "problem", "no-right", "role 'app'", "--role", "app", token=owner)
    assert "cannot read the permissions of --role" in explain("left", "--role", "owner", token=app)[2]
    # An admin of a tenant does not learn who is a super user.
    expect("left", "problem", "no-right", "role 'admin'", "--role", "admin", token=owner)
    first.http("POST", f"{NAMESPACE}/permissions/app", ["consume"])
    expect("left", "problem", "no-consumer", "", "--role", "app")
    ended, out, error = explain("left", token="nonsense")
    assert (ended, out) == (1, "") and "401" in error, error

    client.close()
    first.http("POST", "/admin/v2/tenants/acme", {"adminRoles": ["owner"], "allowedClusters": ["east"], "suspended": True})
    for token in (boss, app):
        expect("left", "problem", "suspended", "tenants resume acme", token=token)


try:
    check_absences()
    check_consumers()
    check_rules()
    check_rights()
finally:
    cluster.stop()
assert explain("left")[0] == 69
assert run("explain", "subscription", "a/b/c/d/e/", "s")[0] == 2
