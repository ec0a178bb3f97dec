"""Queues and topic subscribers come and go in a replicated namespace: no region keeps leftovers or delivers old messages."""

import sys

import pulsar
from proton import Message, symbol
from proton.reactor import DurableSubscription, LinkOption
from proton.utils import BlockingConnection
from region import run, until
from services.fixtures import TIMEOUT, Regions, amqp_channel, amqp_take, amqp_url, run_checks

TOPICS = "/admin/v2/persistent/public/default"
# The topics that outlive the churn, with their subscriptions.
KEPT = {"jobs": {"amqp"}, "news": set()}


class JmsTopic(LinkOption):
    def apply(self, link):
        (link.source if link.is_receiver else link.target).capabilities.put_object(symbol("topic"))


def inventory(node):
    names = [topic.rsplit("/", 1)[1] for topic in node.http("GET", TOPICS)]
    responses = {name: node.ask("GET", f"{TOPICS}/{name}/subscriptions") for name in names}
    return {name: set(body) if status == 200 else None for name, (status, body) in responses.items()}


def expect(nodes, topics):
    try:
        until(f"the regions have exactly {topics}", lambda: all(inventory(node) == topics for node in nodes))
    except BaseException:
        print({node.name: inventory(node) for node in nodes})
        raise


def geo(node, *words):
    return run("geo", *words, "--admin-url", f"http://127.0.0.1:{node.ports['http']}")


def expect_healthy(regions):
    for node in regions.nodes:
        until(f"{node.name} has replicated everything", lambda node=node: is_replicated(node))
    code, out, err = geo(regions.east, "verify")
    assert code == 0, out + err


def is_replicated(node):
    code, out, _ = geo(node, "status")
    return code == 0 and "nothing waits" in out


def fill(channel, name, body=b"old", **options):
    name = channel.queue_declare(name, **options).method.queue
    channel.basic_publish("", name, body, mandatory=True)
    return name


def redeclare(channel, name, body):
    channel.queue_delete(name)
    fill(channel, name, body, durable=True)


def expect_only(channel, name, body):
    assert amqp_take(channel, name, 1)[0][2] == body
    assert channel.basic_get(name)[0] is None


def open_temporaries(node):
    """Returns the connections of a reply queue and of a topic subscriber, each with a backlog."""
    channel, jms = amqp_channel(node), BlockingConnection(amqp_url(node), timeout=TIMEOUT)
    fill(channel, "", exclusive=True)
    jms.subscriber = jms.create_receiver("news", credit=0, options=JmsTopic())
    jms.create_sender("news", name="publisher", options=JmsTopic()).send(Message(body="old"))
    return channel.connection, jms


def churn(node):
    channel = amqp_channel(node)
    for index in range(3):
        amqp, jms = open_temporaries(node)
        durable = jms.create_receiver("news", name="durable", options=[JmsTopic(), DurableSubscription()])
        fill(amqp.channel(), f"reply-{index}", exclusive=True)
        channel.queue_delete(fill(channel, f"task-{index % 2}", durable=True))
        for handle in (durable, amqp, jms):
            handle.close()
    return channel


def without_a_primary_a_deletion_spares_the_other_region(regions):
    channel = amqp_channel(regions.east)
    fill(channel, "jobs", durable=True)
    temporaries = open_temporaries(regions.east)
    expect([regions.west], KEPT)
    remote = amqp_channel(regions.west)
    fill(remote, "jobs", b"from west", durable=True)
    expect_healthy(regions)
    channel.queue_delete("jobs")
    for connection in temporaries:
        connection.close()
    expect([regions.east], KEPT | {"jobs": set()})
    expect_healthy(regions)
    assert regions.west.http("GET", f"{TOPICS}/jobs/stats")["subscriptions"]["amqp"]["msgBacklog"] == 2
    fill(channel, "jobs", durable=True)


def a_second_state_must_be_deleted_before_a_primary_is_set(regions):
    code, out, err = geo(regions.east, "set-primary", "--to", "east", "--namespace", "public/default")
    assert code == 1, out + err
    regions.west.http("DELETE", f"{TOPICS}/__transaction_amqp?force=true")
    regions.geo("set-primary", "east")
    assert "topics delete --force persistent://public/default/__transaction_amqp" in out + err
    until("the state topic reopens for replication", lambda: "stopped the AMQP service" in regions.east.logged())


def the_standby_deletes_only_what_belongs_to_queues(regions):
    channel = amqp_channel(regions.east)
    fill(channel, "audited", durable=True)
    expect(regions.nodes, KEPT | {"audited": {"amqp"}})
    client = regions.west.client()
    client.subscribe("audited", "audit", initial_position=pulsar.InitialPosition.Earliest).close()
    channel.queue_delete("audited")
    churn(regions.east)
    expect([regions.east], KEPT | {"audited": set()})
    expect([regions.west], KEPT | {"audited": {"audit"}})
    expect_healthy(regions)
    audit = client.subscribe("audited", "audit")
    assert audit.receive(TIMEOUT * 1000).data() == b"old"
    audit.unsubscribe()
    client.close()


def deletions_reach_a_standby_that_was_down(regions):
    regions.east.http("POST", "/admin/v2/namespaces/public/default/replicateSubscriptionState", True)
    fill(amqp_channel(regions.east), "obsolete", durable=True)
    until("west has the queue", lambda: inventory(regions.west).get("obsolete") == {"amqp"})
    regions.west.kill()
    channel = churn(regions.east)
    channel.queue_delete("obsolete")
    redeclare(channel, "jobs", b"during the outage")
    regions.west.start()
    expect(regions.nodes, KEPT)
    expect_healthy(regions)
    # A later topic of the same name is an ordinary one, which stays although it is unused.
    regions.east.http("PUT", f"{TOPICS}/audited")


def planned_moves_succeed_amid_churn(regions):
    body = b"during the outage"
    for command, old, new in (("switchover", regions.east, regions.west), ("failback", regions.west, regions.east)):
        _connected = open_temporaries(old)
        fill(churn(old), "worker", exclusive=True)
        regions.geo(command, new.name, "--pause", "9s")
        channel = amqp_channel(new)
        expect_only(channel, "jobs", body)
        body = command.encode()
        fill(channel, "jobs", durable=True)
        redeclare(channel, "jobs", body)
    until("the former primary has nothing temporary", lambda: "tmp-" not in str(inventory(regions.west)))


def a_failover_brings_no_old_message_back(regions):
    _connected = open_temporaries(regions.east)
    channel = amqp_channel(regions.east)
    fill(channel, "worker", exclusive=True)
    fill(channel, "obsolete", b"new", durable=True)
    expect_healthy(regions)
    regions.east.kill()
    regions.geo("failover", "west")
    channel = amqp_channel(regions.west)
    expect_only(channel, "jobs", b"failback")
    expect_only(channel, "obsolete", b"new")
    channel.queue_delete("obsolete")
    assert channel.queue_declare("task-0", durable=True).method.message_count == 0
    channel.queue_delete("task-0")
    regions.east.start()
    expect(regions.nodes, KEPT | {"audited": set()})
    regions.geo("failback", "east", "--pause", "9s")
    expect_healthy(regions)


if __name__ == "__main__":
    both = Regions(sys.argv[1])
    # Each check continues where the previous one ends.
    checks = [
        without_a_primary_a_deletion_spares_the_other_region,
        a_second_state_must_be_deleted_before_a_primary_is_set,
        the_standby_deletes_only_what_belongs_to_queues,
        deletions_reach_a_standby_that_was_down,
        planned_moves_succeed_amid_churn,
        a_failover_brings_no_old_message_back,
    ]
    run_checks(checks, both.nodes, both)
