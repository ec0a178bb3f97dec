"""Full and incremental backups skip aborted messages, and wait for a transaction that holds acknowledged messages back."""

import json
import os
import sys

from backups import Operator, ended, furnish
from java_client import exit_unless_built
from region import Region, until
from shell import TOPIC, Shell
from target import read_all


def main():
    exit_unless_built("TransactionShell")
    folder, shell = sys.argv[1], Shell("TransactionShell")
    source, target = Region(folder, "east"), Region(folder, "north")
    furnish(source, "acme/orders")
    source.http("PUT", "/admin/v2/persistent/acme/orders/placed/subscription/s")
    operator, client = Operator([source], f"{folder}/place"), source.client()
    shell.connect("c", source)
    for value, end in (("x", "abort"), ("a", "commit"), ("y", "abort"), ("b", "commit"), ("z", "abort")):
        shell.ok("c", end, shell.write("c", value))
    consuming = shell.ok("c", "begin", 600)
    assert shell.ok("c", "ack", consuming, TOPIC, "s") == "a"
    shell.ok("c", "commit", consuming)
    assert operator.backup()["size"]["messages"] == 2

    aborted, committed = shell.write("c", "w"), shell.write("c", "c")
    client.create_producer(TOPIC).send(b"plain")
    running = operator.start("backup")
    until("the backup runs", lambda: os.listdir(f"{folder}/place/running"))
    shell.ok("c", "abort", aborted)
    shell.ok("c", "commit", committed)
    second = json.loads(ended(running))
    assert (second["size"]["messages"], second["added"]["messages"]) == (4, 2)
    operator.do("verify")

    Operator([target], operator.place).restore()
    restored = target.client()
    assert read_all(restored, TOPIC) == ["a", "b", "c", "plain"]
    assert restored.subscribe(TOPIC, "s").receive(30_000).data() == b"b"
    shell.close()
    for region in (source, target):
        region.kill()


main()
os._exit(0)
