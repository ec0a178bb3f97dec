"""Go, Java and Python consumers with prefetched messages skip none through an unload, a bundle move, a restart, a seek and a
switchover, with individual and with cumulative acknowledgements.

Each client is a process that reads `COMMAND TOPIC` and answers `received` with the numbers of the messages that it got:

    start    subscribe, publish 0 to 199 asynchronously, flush, receive through 4; the name ends in the kind of ack
    seek     seek to the first message
    drain    receive through 199
    finish   publish 200, receive through 200, close
"""

import os
import subprocess
import sys
from pathlib import Path

from cluster import Cluster
from members import move
from region import BINARY, joined, until

ACKNOWLEDGEMENTS = ("individual", "cumulative")
# The Go client reconnects without a pause, and meets the topic while it closes in about one trial of five.
UNLOADS = 10


class Client:
    def __init__(self, language, command):
        self.language = language
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def send(self, command, topic):
        print(command, topic, file=self.process.stdin, flush=True)

    def received(self):
        logged = []
        for line in self.process.stdout:
            if line.startswith("received"):
                return [int(number) for number in line.split()[1:]]
            logged.append(line)
        raise AssertionError(f"the {self.language} client exited: {logged[-10:]}")

    def ask(self, command, topic):
        self.send(command, topic)
        return self.received()


def start_clients(url):
    built = Path(os.environ.get("MERIDIAN_CLIENTS", ""))
    classes = built / "java"
    programs = {
        "python": (Path(__file__).with_name("gaps_client.py"), lambda script: [sys.executable, script]),
        "java": (classes / "Gaps.class", lambda _: ["java", "-cp", f"{classes}:{classes}/*", "Gaps"]),
        "go": (built / "go-gaps", lambda binary: [binary]),
    }
    for language, (path, command) in programs.items():
        if path.exists():
            yield Client(language, [*command(path), url])
        else:
            print(f"NOT RUN: the {language} client is not built", flush=True)


def assert_no_gap(what, received, highest):
    """Redelivery is allowed; a message that comes before its predecessor is not."""
    for number in received:
        assert number <= highest + 1, f"{what}: {number} follows {highest}"
        highest = max(highest, number)


def start(clients, prefix, disturb=None):
    """Starts a trial for each client and kind of acknowledgement, and calls `disturb` right after each."""
    trials = [(client, f"{prefix}-{client.language}-{kind}") for client in clients for kind in ACKNOWLEDGEMENTS]
    for client, topic in trials:
        assert client.ask("start", topic) == [0, 1, 2, 3, 4], topic
        if disturb:
            disturb(client, topic)
    return trials


def receive(trials, command="finish", highest=4):
    for client, topic in trials:
        client.send(command, topic)
    for client, topic in trials:
        assert_no_gap(topic, client.received(), highest)


def within_a_region(folder):
    cluster = Cluster(folder, "local")
    cluster.http("PUT", "/admin/v2/namespaces/public/gaps", {"bundles": {"numBundles": 1}})
    clients, prefix = list(start_clients(cluster.url())), "persistent://public/gaps/"

    def owner():
        return cluster.owner(prefix + "any")

    def unload(_, topic):
        owner().http("PUT", f"/admin/v2/{topic.replace('://', '/')}/unload")

    for number in range(UNLOADS):
        receive(start(clients, f"{prefix}unload-{number}", unload))
    receive(start(clients, prefix + "seek", lambda client, topic: client.ask("seek", topic)), highest=0)
    trials, first = start(clients, prefix + "move"), owner()
    move(cluster, prefix + "any", next(node for node in cluster.nodes if node is not first))
    receive(trials)
    trials, second = start(clients, prefix + "restart"), owner()
    second.stop()
    second.start()
    receive(trials)
    for client in clients:
        client.process.kill()
    cluster.stop()


def between_regions(folder):
    regions = joined(folder)
    clients = list(start_clients(f"pulsar://127.0.0.1:{regions['east'].ports['pulsar']}"))
    admin = f"http://127.0.0.1:{regions['east'].ports['http']}"

    def is_leaving():
        return regions["east"].http("GET", "/admin/v2/meridian/geo/homes/acme/orders")["phase"] == "leaving"

    for to in ("west", "east"):
        trials = start(clients, f"persistent://acme/orders/to-{to}")
        arguments = ["--to", to, "--namespace", "acme/orders", "--pause", "9", "--admin-url", admin]
        switchover = subprocess.Popen([BINARY, "geo", "switchover", *arguments])
        # A planned move waits until the prefetched messages are acknowledged.
        until("the switchover has begun", is_leaving)
        receive(trials, "drain")
        assert switchover.wait(60) == 0
        receive(trials, highest=199)
    for client in clients:
        client.process.kill()
    for region in regions.values():
        region.stop()


within_a_region(sys.argv[1])
between_regions(sys.argv[1])
os._exit(0)
