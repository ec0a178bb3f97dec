"""A team gets its tenant, quota and token by one command. Its quota holds over three nodes and slows no other tenant of the same
client; `meridian explain throttle` names it; a raised one holds at once; a suspension closes its clients and keeps its data;
a deletion under load leaves nothing, and the team's token opens nothing."""

import json
import os
import sys
import time

import pulsar
from cluster import Cluster
from region import run, until
from tokens import Keys

RATE = 300
# Shares follow use within this time.
SETTLING_S = 3
MEASURED_S = 10


class Teams:
    def __init__(self, folder):
        self.keys = Keys(folder, "secret")
        with open(self.keys.config(f"{folder}/auth.toml")) as auth:
            self.cluster = Cluster(folder, extra=auth.read())
        self.boss = self.keys.token("admin")
        for node in self.cluster.nodes:
            node.token = self.boss

    def run(self, line, token=None, code=0):
        where = ["--admin-url", f"http://127.0.0.1:{self.cluster.nodes[1].ports['http']}"]
        ended, out, error = run(*line.split(), *where, "--auth-token", f"token:{token or self.boss}")
        assert ended == code, (line, ended, out, error)
        return out + error

    def create(self, name, more=""):
        return json.loads(self.run(f"admin tenants create {name} {more} --token --secret-key {self.keys.private} -o json"))

    def client(self, token):
        return self.cluster.client(authentication=pulsar.AuthenticationToken(token))

    def topic_of_each_node(self, namespace):
        topics = [f"persistent://{namespace}/t{number}" for number in range(24)]
        found = {self.cluster.owner(topic).index: topic for topic in topics}
        assert len(found) == 3, found
        return [found[index] for index in range(3)]


def flood(producers, count):
    """Sends at once what takes the quota a long time; the list gets the time of each receipt."""
    receipts = []

    def answered(result, _):
        receipts.append(time.monotonic() if result == pulsar.Result.Ok else result)

    for producer in producers:
        for _ in range(count):
            producer.send_async(b"x" * 100, answered)
    return receipts


def check_quota(teams, acme):
    # One client, so that both tenants share its connection to each node.
    client = teams.client(teams.boss)
    options = {"batching_enabled": False, "send_timeout_millis": 0, "max_pending_messages": 10_000}
    noisy = [client.create_producer(topic, **options) for topic in teams.topic_of_each_node("acme/default")]
    quiet = [client.create_producer(topic) for topic in teams.topic_of_each_node("globex/default")]
    receipts = flood(noisy, 10_000)
    begin, sent = time.monotonic() + SETTLING_S, 0
    while time.monotonic() < begin + MEASURED_S + 0.2:
        quiet[sent % 3].send(b"quiet")
        sent += 1
        time.sleep(0.01)
    rate = sum(begin <= at < begin + MEASURED_S for at in receipts) / MEASURED_S
    seconds = [sum(begin + second <= at < begin + second + 1 for at in receipts) for second in range(MEASURED_S)]
    print(json.dumps({"quota": RATE, "rate": rate, "seconds": seconds, "quiet": sent}), flush=True)
    # Each node by itself would allow three times as much, and behind the flood not one quiet message would have a receipt yet.
    assert 0.9 * RATE < rate < 1.1 * RATE and sent > 100, (rate, sent)
    told = teams.run("explain throttle acme", acme["token"])
    print(told, flush=True)
    assert told.count(f"publishRate of tenant acme is throttling: {RATE} messages/s") == 3 and "80 % or more" in told, told
    assert teams.run("explain throttle globex") == "tenant globex is not throttled\n"
    assert "admin role" in teams.run("explain throttle globex", acme["token"], code=1)
    assert any(f"of its {RATE} messages/s" in node.logged() for node in teams.cluster.nodes)
    teams.run("admin tenants update acme --quota publish-messages=none")
    until("the rest has its receipts", lambda: len(receipts) == 30_000)
    assert all(isinstance(at, float) for at in receipts)
    client.close()


def check_suspension(teams, acme):
    client, topic = teams.client(acme["token"]), f"persistent://{acme['namespace']}/kept"
    consumer, producer = client.subscribe(topic, "s"), client.create_producer(topic, send_timeout_millis=0)
    producer.send(b"before")
    teams.run("admin tenants suspend acme")
    until("its clients are closed", lambda: not producer.is_connected() and not consumer.is_connected())
    assert "tenant acme is suspended" in teams.run("admin namespaces list acme", acme["token"], code=1)
    assert teams.run("explain throttle acme", acme["token"]).startswith("tenant acme is suspended")
    teams.run("admin tenants resume acme")
    producer.send(b"after")
    got = set()
    while len(got) < 2:
        got.add(consumer.receive(60_000).data())
    assert got == {b"before", b"after"}, got
    client.close()


def check_deletion(teams, acme):
    client, neighbour = teams.client(acme["token"]), teams.client(teams.boss)
    topics = teams.topic_of_each_node("acme/default")
    consumers = [client.subscribe(topic, "s") for topic in topics]
    producers = [client.create_producer(topic, batching_enabled=False, send_timeout_millis=0) for topic in topics]
    quiet = [neighbour.create_producer(topic) for topic in teams.topic_of_each_node("globex/default")]
    teams.run(f"admin tenants update acme --quota publish-messages={RATE}")
    receipts = flood(producers, 900)
    until("the flood is under way", lambda: receipts)
    teams.run("admin tenants delete acme --force")
    until("its clients are closed", lambda: not any(one.is_connected() for one in producers + consumers))
    for producer in quiet:
        producer.send(b"goes on")
    assert "acme" not in teams.run("admin tenants list")
    assert "acme" in teams.run("admin namespaces create acme/default", acme["token"], code=1)
    for node in teams.cluster.nodes:
        until("no series names it", lambda node=node: "acme" not in node.http("GET", "/metrics"))
    # Another team gets the name.
    teams.create("acme", "--admin-roles heir")
    assert teams.cluster.http("GET", "/admin/v2/persistent/acme/default") == []
    assert "admin role" in teams.run("admin namespaces list acme", acme["token"], code=1)
    neighbour.close()


def main(folder):
    teams = Teams(folder)
    try:
        assert "did you mean topics?" in teams.run("admin tenants create acme --quota topic=5", code=2)
        assert "--secret-key" in teams.run("admin tenants create acme --token", code=2)
        acme = teams.create("acme", f"--quota publish-messages={RATE},topics=100,message-size=1M")
        assert (acme["namespace"], acme["role"]) == ("acme/default", "acme-admin"), acme
        teams.create("globex")
        check_quota(teams, acme)
        check_suspension(teams, acme)
        check_deletion(teams, acme)
    finally:
        teams.cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
    os._exit(0)
