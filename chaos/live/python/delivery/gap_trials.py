"""Drives the Go, Java and Python clients that check for gaps in what they receive.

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

ACKNOWLEDGEMENTS = ("individual", "cumulative")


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
