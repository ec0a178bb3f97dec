"""Regions with two and three gateways: a killed gateway loses and repeats nothing, and an election resets no link."""

import itertools
import re
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pulsar
from cluster import Cluster
from members import move, nodes, number, up
from region import drain, run, until

NAMESPACE = "/admin/v2/namespaces/acme/orders"
TOPICS = [f"persistent://acme/orders/t{index}" for index in range(6)]
TTLS = itertools.count(3600)
RESTARTS_MAX = 40
# A bundle that moves reopens its links.
SETTINGS = "load_balancer_enabled = false\n[replication]\ngateways = {}"


class Load:
    """Publishes numbered messages to every topic of one region."""

    def __init__(self, cluster):
        self.name, self.client, self.count = cluster.name, cluster.client(), 0
        self.producers = [self.client.create_producer(topic, send_timeout_millis=0) for topic in TOPICS]
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.publish, daemon=True)
        self.thread.start()

    def publish(self):
        while not self.stopping.wait(0.05):
            for producer in self.producers:
                producer.send(f"{self.name}-{self.count}".encode())
            self.count += 1

    def wait_for_replication(self, other):
        """Returns once a message that is published after this call has reached the other region on every topic."""
        wanted = f"{self.name}-{self.count + 1}".encode()
        for topic in TOPICS:
            reader = other.client.create_reader(topic, pulsar.MessageId.earliest)
            while reader.read_next(60_000).data() != wanted:
                continue
            reader.close()


def lanes(node, remote):
    return node.http("GET", "/admin/v2/meridian/geo/status")["regions"][remote]["connection"].get("gateways", [])


def link_opens(cluster, without=None):
    """The links that the other region has opened, by node and lane."""
    pattern = r'^meridian_gateway_link_opens_total\{.*lane="(\d)"\} (\d+)'
    pages = {node.index: node.http("GET", "/metrics") for node in cluster.nodes if node is not without}
    return {(index, lane): opens for index, page in pages.items() for lane, opens in re.findall(pattern, page, re.M)}


def other_faults(victim):
    """Counts what resets links on an overloaded machine: lost nodes besides the victim, stalls and crossing dials."""
    lost = r"is (?:declared dead|disconnected)|no majority|no progress with|another connection replaces"
    patterns = ((east, rf"node (?!{victim} )\d+ {lost}"), (west, rf"node \d+ {lost}"))
    return sum(len(re.findall(pattern, node.logged())) for cluster, pattern in patterns for node in cluster.nodes)


def has_two_lanes():
    reports = [lanes(node, "west") for node in east.nodes]
    return (
        all(node["up"] for node in nodes(east).values())
        and all(report == reports[0] for report in reports)
        and len({lane["node"] for lane in reports[0] if lane["isUp"]}) == 2
        and all([lane["isUp"] for lane in lanes(node, "east")] == [True, True, False] for node in west.nodes)
    )


def replicate_both_ways():
    loads[0].wait_for_replication(loads[1])
    loads[1].wait_for_replication(loads[0])


def leader_without_lane():
    """Restarts leaders until one is elected that is not a gateway; returns its id and its process."""
    for _ in range(RESTARTS_MAX):
        until("all nodes are up", lambda: all(len(up(node)) == 3 for node in east.nodes), 60)
        leader = east.leader()
        node_id = number(east, leader)
        if not nodes(east)[node_id]["gateway"]:
            return node_id, leader
        leader.kill()
        until("the node is declared dead", lambda: len(up(east.any())) == 2)
        leader.start()
    sys.exit("every leader is a gateway")


def kill_under_load(node):
    """Messages and policies must arrive without the node."""
    node.kill()
    ttl = next(TTLS)
    west.http("POST", f"{NAMESPACE}/messageTTL", ttl)
    until("the policy arrives", lambda: east.any().ask("GET", f"{NAMESPACE}/messageTTL") == (200, ttl), 60)
    replicate_both_ways()


def check_election():
    """Returns false if other faults hid the effect of the election."""
    node_id, leader = leader_without_lane()
    until("two gateways are connected", has_two_lanes, 60)
    faults = other_faults(node_id)
    for topic in TOPICS:
        if east.owner(topic) is leader:
            move(east, topic, next(node for node in east.nodes if node is not leader))
    replicate_both_ways()
    before = link_opens(east, without=leader), link_opens(west)
    kill_under_load(leader)
    after = link_opens(east, without=leader), link_opens(west)
    is_conclusive = other_faults(node_id) == faults
    if is_conclusive:
        assert after == before, (before, after)
        assert all({lane for _, lane in opens} == {"0", "1"} for opens in before), before
    leader.start()
    return is_conclusive


def check_contents(reader, topic):
    messages = drain(reader.client, topic, sum(load.count for load in loads))
    for load in loads:
        own = [message for message in messages if message.startswith(load.name)]
        assert own == [f"{load.name}-{index}" for index in range(load.count)], (reader.name, topic, own)


east = Cluster(sys.argv[1], "east", number=1, extra=SETTINGS.format(2))
leader_without_lane()  # Faster before the load starts.
west = Cluster(sys.argv[1], "west", number=2, extra=SETTINGS.format(3))
for region, peer in ((east, west), (west, east)):
    region.http("PUT", f"/admin/v2/clusters/{peer.name}", peer.http("GET", f"/admin/v2/clusters/{peer.name}"))
    region.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": [], "allowedClusters": ["east", "west"]})
retention = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
policies = {"replication_clusters": ["east", "west"], "deduplicationEnabled": True, "retention_policies": retention}
east.http("PUT", NAMESPACE, policies)
until("the namespace arrives", lambda: all(node.ask("GET", NAMESPACE)[0] == 200 for node in west.nodes))
loads = [Load(east), Load(west)]

assert any(check_election() for _ in range(4)), "connections were lost during every election"
until("two gateways are connected", has_two_lanes, 60)
kill_under_load(east.by_url(nodes(east)[lanes(east.any(), "west")[0]["node"]]["httpUrl"]))

for running in loads:
    running.stopping.set()
    running.thread.join()
with ThreadPoolExecutor(2 * len(TOPICS)) as pool:
    for check in [pool.submit(check_contents, load, topic) for load in loads for topic in TOPICS]:
        check.result()

status = ("geo", "status", "--admin-url", f"http://127.0.0.1:{west.any().ports['http']}")
line = r"gateways: node \d, node \d, node \d \(not connected\)"
until("geo status lists the gateways", lambda: re.search(line, run(*status)[1]))
for running in loads:
    running.client.close()
east.stop()
west.stop()
