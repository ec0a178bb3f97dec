"""Go, Java and Python consumers with prefetched messages skip none through an unload, a bundle move, a restart, a seek and a
switchover, with individual and with cumulative acknowledgements.

Each client is a process that reads `COMMAND TOPIC` and answers `received` with the numbers of the messages that it got:

    start    subscribe, publish 0 to 199 asynchronously, flush, receive through 4; the name ends in the kind of ack
    seek     seek to the first message
    finish   publish 200, receive through 200, close
"""

import os
import subprocess
import sys
from pathlib import Path

from cluster import Cluster
from members import move
from region import joined, run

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
    assert highest == 200, (what, received)


def trial(clients, prefix, for_each=None, once=None, highest=4):
    """`for_each` disturbs a topic right after its client has started; `once` disturbs all of them together."""
    topics = [(client, f"{prefix}-{client.language}-{kind}") for client in clients for kind in ACKNOWLEDGEMENTS]
    for client, topic in topics:
        assert client.ask("start", topic) == [0, 1, 2, 3, 4], topic
        if for_each:
            for_each(client, topic)
    if once:
        once()
    for client, topic in topics:
        client.send("finish", topic)
    for client, topic in topics:
        assert_no_gap(topic, client.received(), highest)


def within_a_region(folder):
    cluster = Cluster(folder, "local")
    cluster.http("PUT", "/admin/v2/namespaces/public/gaps", {"bundles": {"numBundles": 1}})
    clients, prefix = list(start_clients(cluster.url())), "persistent://public/gaps/"

    def owner():
        return cluster.owner(prefix + "any")

    def unload(_, topic):
        owner().http("PUT", f"/admin/v2/{topic.replace('://', '/')}/unload")

    def move_bundle():
        move(cluster, prefix + "any", next(node for node in cluster.nodes if node is not owner()))

    def restart():
        node = owner()
        node.stop()
        node.start()

    for number in range(UNLOADS):
        trial(clients, f"{prefix}unload-{number}", for_each=unload)
    trial(clients, prefix + "seek", for_each=lambda client, topic: client.ask("seek", topic), highest=0)
    trial(clients, prefix + "move", once=move_bundle)
    trial(clients, prefix + "restart", once=restart)
    for client in clients:
        client.process.kill()
    cluster.stop()


def between_regions(folder):
    regions = joined(folder)
    clients = list(start_clients(f"pulsar://127.0.0.1:{regions['east'].ports['pulsar']}"))
    admin = f"http://127.0.0.1:{regions['east'].ports['http']}"

    def switch_over(to):
        code, output, errors = run(
            "geo", "switchover", "--to", to, "--namespace", "acme/orders", "--pause", "3", "--admin-url", admin
        )
        assert code == 0, (output, errors)

    for to in ("west", "east"):
        trial(clients, f"persistent://acme/orders/to-{to}", once=lambda to=to: switch_over(to))
    for client in clients:
        client.process.kill()
    for region in regions.values():
        region.stop()


within_a_region(sys.argv[1])
between_regions(sys.argv[1])
os._exit(0)
