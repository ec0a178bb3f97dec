"""The playground's commands for an automatic failover work as they are printed."""

import json
import os
import shlex
import subprocess
import sys
import threading

from region import BINARY, run, until

CONTROL = ("--control", "http://127.0.0.1:22590")


def start(line):
    words = shlex.split(line.partition("meridian ")[2].partition("   …")[0])
    return subprocess.Popen([BINARY, *words], stdout=subprocess.PIPE, text=True)


def status():
    return json.loads(run("playground", "status", "-o", "json", *CONTROL)[1])


def serving():
    return status().get("serving")


def await_receipts():
    for protocol in ("pulsar", "kafka", "mqtt", "amqp"):

        def count(protocol=protocol):
            return status().get("receipts", {}).get(protocol, {}).get("count", 0)

        before = count()
        until(f"{protocol} gets receipts", lambda before=before, count=count: count() > before)


def main(folder):
    flags = ["--data", os.path.join(folder, "playground"), "--port-base", "22500", "--load-rate", "20", "--witness"]
    playground, printed = subprocess.Popen([BINARY, "playground", *flags], stdout=subprocess.PIPE, text=True), [""]
    while not printed[-1].startswith("ready "):
        printed.append(playground.stdout.readline())
        assert printed[-1], "the playground has ended"
    title = next(at for at, line in enumerate(printed) if "watch it fail over" in line)
    until("east serves", lambda: serving() == ["east"])
    consumer, producer, received = start(printed[title + 1]), start(printed[title + 2]), set()
    threading.Thread(target=lambda: [received.add(line) for line in consumer.stdout], daemon=True).start()
    until("messages flow", lambda: len(received) > 3)
    await_receipts()
    assert start(printed[title + 3]).wait() == 0
    until("west serves", lambda: serving() == ["west"])
    count = len(received)
    until("messages flow again", lambda: len(received) > count + 10)
    await_receipts()
    assert run("playground", "heal", "east", "all", "--both", *CONTROL)[0] == 0
    numbers = {int(line.split()[1]) for line in set(received) if line.startswith("tick ")}
    until("none is missing", lambda: all(f"tick {number}\n" in received for number in range(min(numbers), max(numbers))))
    for process in (consumer, producer, playground):
        process.terminate()
    assert playground.wait(timeout=30) == 0


if __name__ == "__main__":
    main(sys.argv[1])
