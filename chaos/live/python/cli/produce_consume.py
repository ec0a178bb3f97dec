"""`meridian produce` and `consume` on three nodes: partitions, patterns, files, pipes, and behaviour at a terminal."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
from collections import Counter
from pathlib import Path

import pulsar
from cluster import Cluster
from region import BINARY, until

FOLDER = Path(sys.argv[1])
ADMIN = "/admin/v2/persistent/public/default"
PREFIX = "persistent://public/default/"
MESSAGE_BYTES_MAX = 5 << 20
FILES = {
    "bom.jsonl": (b'\xef\xbb\xbf{"id":1}\n', [b'{"id":1}']),
    "cr.txt": (b"a\rb\r", [b"a", b"b"]),
    "blank-line.txt": (b"a\n\n", [b"a"]),
    "latin1.txt": (b"a\nM\xfcller\nc\n", [b"a", b"M\xfcller", b"c"]),
    "utf16.txt": ("\ufeffa\r\nb\r\n".encode("utf-16-le"), [b"a", b"b"]),
}

cluster = Cluster(sys.argv[1])
SERVICE = ["--service-url", cluster.url()]
ADMIN_URL = ["--admin-url", f"http://127.0.0.1:{cluster.nodes[0].ports['http']}"]


def cli(*words, stdin=subprocess.DEVNULL, code=0, server=SERVICE):
    """Runs a command as a script does. `stdin` is a file, or bytes for a pipe."""
    source = {"input": stdin} if isinstance(stdin, bytes) else {"stdin": stdin}
    done = subprocess.run([BINARY, *map(str, words), *server], capture_output=True, timeout=120, **source)
    assert done.returncode == code, (words, done.returncode, done.stdout, done.stderr)
    return done


def read(topic, count, *flags, subscription="s"):
    out = cli("consume", topic, "-s", subscription, "--from", "earliest", "-n", count, "-o", "json", *flags).stdout
    return [json.loads(line) for line in out.splitlines()]


def stats(topic):
    return cluster.owner(PREFIX + topic).http("GET", f"{ADMIN}/{topic}/stats")


class Terminal:
    """A command whose standard output and standard error are a terminal."""

    def __init__(self, *words, stdin=None, server=SERVICE):
        self.master, slave = pty.openpty()
        termios.tcsetwinsize(slave, (24, 120))
        command, environment = [BINARY, *map(str, words), *server], {**os.environ, "TERM": "xterm"}
        self.process = subprocess.Popen(command, stdin=stdin or slave, stdout=slave, stderr=slave, env=environment)
        self.text = ""
        os.close(slave)

    def read(self):
        assert select.select([self.master], [], [], 60)[0], f"no more output after {self.text!r}"
        try:
            self.text += os.read(self.master, 65536).decode(errors="replace")
        except OSError:  # EIO: the command has exited.
            return False
        return True

    def expect(self, text):
        while text not in self.text:
            assert self.read(), f"{text!r} is not in {self.text!r}"

    def finish(self):
        while self.read():
            pass
        os.close(self.master)
        assert self.process.wait(timeout=60) == 0, self.text
        return self.text


def check_partitions(client):
    cluster.http("PUT", f"{ADMIN}/parts/partitions", 12)
    until(
        "all nodes know the topic", lambda: all(node.ask("GET", f"{ADMIN}/parts/partitions")[0] == 200 for node in cluster.nodes)
    )
    assert len({cluster.owner(f"{PREFIX}parts-partition-{index}") for index in range(12)}) > 1
    sent = cli("produce", "parts", "-n", 240, "-m", "{{n}}", "-k", "key-{{random 30}}", "--batch", 7, "--ids").stdout.decode()
    ids = dict(line.split() for line in sent.splitlines()[:-1])
    messages = read("parts", 240)
    assert {str(message["payload"]): message["messageId"] for message in messages} == ids
    assert {message["topic"] for message in messages} == {PREFIX + "parts"}
    for key in {message["key"] for message in messages}:
        numbers = [message["payload"] for message in messages if message["key"] == key]
        assert numbers == sorted(numbers), key
        java_hash = sum(ord(letter) * 31**power for power, letter in enumerate(reversed(key))) % 2**31
        assert {message["partition"] for message in messages if message["key"] == key} == {java_hash % 12}, key
    traced = cli("trace", ids["100"], "--topic", "parts", server=ADMIN_URL).stdout.decode()
    assert f"parts-partition-{ids['100'].split(':')[2]}" in traced, traced

    official = client.subscribe("parts", "official", initial_position=pulsar.InitialPosition.Earliest)
    assert sorted(int(official.receive(60_000).data()) for _ in range(240)) == list(range(1, 241))
    official.close()
    client.create_producer("parts", compression_type=pulsar.CompressionType.LZ4).send(b"compressed")
    long = cli("consume", "parts", "-s", "s", "-n", 1, "-o", "long").stdout.decode()
    assert re.search(rf" topic={PREFIX}parts partition=\d+ key=- from=\S+ compressed$", long), long

    cli("produce", "parts", "-n", 24)
    assert Counter(message["partition"] for message in read("parts", 24)) == dict.fromkeys(range(12), 2)

    waiting = Terminal("consume", "parts", "-s", "s", "-n", 1)
    waiting.expect("waiting for new messages")
    partitions = [stats(f"parts-partition-{index}") for index in range(12)]
    assert len({partition["subscriptions"]["s"]["consumers"][0]["address"] for partition in partitions}) <= 3
    cli("produce", "parts")
    waiting.finish()

    waiting = Terminal("consume", "parts", "-n", 1)
    waiting.expect("waiting for new messages")
    cli("admin", "topics", "update-partitioned-topic", "parts", "--partitions", 13, server=ADMIN_URL)
    cli("produce", "parts-partition-12", "-m", "in the added partition")
    assert "in the added partition" in waiting.finish()


def check_several_topics():
    for topic in ("eu-1", "eu-2", "not-eu-1"):
        cli("produce", topic, "-m", topic)
    assert {message["topic"] for message in read("eu-1", 2, "eu-2")} == {PREFIX + "eu-1", PREFIX + "eu-2"}
    watching = Terminal("consume", "--regex", "eu-.*", "-n", 2)
    watching.expect("waiting for new messages")
    cluster.owner(PREFIX + "eu-2").http("DELETE", f"{ADMIN}/eu-2?force=true")
    for topic in ("not-eu-2", "eu-3", "eu-1"):
        cli("produce", topic, "-m", f"new in {topic}")
    assert sorted(re.findall(r"new in (\S+)", watching.finish())) == ["eu-1", "eu-3"]
    assert "not a regular expression" in cli("consume", "--pattern", "eu-(", code=2).stderr.decode()


def check_recreated_topic():
    cli("produce", "again", "-m", "older")
    watchers = [Terminal("consume", "--pattern", "aga.*", "-n", 3, *flags) for flags in ((), ("-s", "durable"))]
    for watcher in watchers:
        watcher.expect("waiting for new messages")
    cli("produce", "again", "-m", "first life")
    for watcher in watchers:
        watcher.expect("first life")
    cli("admin", "topics", "delete", "again", "--force", server=ADMIN_URL)
    # Once this is printed, the consumers have listed the namespace again.
    cli("produce", "agate", "-m", "other topic")
    for watcher in watchers:
        watcher.expect("other topic")
    assert PREFIX + "again" not in cluster.http("GET", ADMIN)
    cli("produce", "again", "-m", "second life")
    for watcher in watchers:
        watcher.expect("second life")
        watcher.finish()

    # The topic is recreated before the consumers notice that it was deleted.
    watchers = [Terminal("consume", "--pattern", "again", "-n", 1, *flags) for flags in ((), ("-s", "durable"))]
    for watcher in watchers:
        watcher.expect("waiting for new messages")
        watcher.process.send_signal(signal.SIGSTOP)
    cli("admin", "topics", "delete", "again", "--force", server=ADMIN_URL)
    cli("produce", "again", "-m", "third life")
    for watcher in watchers:
        watcher.process.send_signal(signal.SIGCONT)
        assert "third life" in watcher.finish()


def check_chunks(client):
    for kind, compression in (("exclusive", pulsar.CompressionType.NONE), ("shared", pulsar.CompressionType.LZ4)):
        topic, large = f"chunks-{kind}", os.urandom(2 * MESSAGE_BYTES_MAX + 1)
        producer = client.create_producer(topic, chunking_enabled=True, compression_type=compression)
        for payload in (large, b"small"):
            producer.send(payload)
        for payload, backlog in ((large, 1), (b"small", 0)):
            out = cli("consume", topic, "-s", "s", "-t", kind, "--from", "earliest", "-n", 1, "-o", "raw").stdout
            assert out == payload + b"\n", len(out)
            assert stats(topic)["subscriptions"]["s"]["msgBacklog"] == backlog


def check_write_errors():
    for words in (("produce", "full", "--ids"), ("produce", "full"), ("consume", "full", "--from", "earliest", "-n", "2")):
        with open("/dev/full", "wb") as full:
            command = [BINARY, *words, *SERVICE]
            done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=full, stderr=subprocess.PIPE, timeout=120)
        assert done.returncode != 0 and b"No space left on device" in done.stderr, done
    assert stats("full")["subscriptions"]["meridian-cli"]["msgBacklog"] == 2
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run(
        [BINARY, "consume", "full", "-s", "meridian-cli", *SERVICE], stdout=writer, stderr=subprocess.PIPE, timeout=120
    )
    os.close(writer)
    assert (done.returncode, done.stderr) == (0, b""), done


def check_input():
    expected = []
    for name, (content, payloads) in FILES.items():
        path = FOLDER / name
        path.write_bytes(content)
        cli("produce", "files", "--file", path)
        cli("produce", "files", stdin=content)
        with path.open("rb") as file:
            cli("produce", "files", "--lines", stdin=file)
        expected += payloads * 3
    cli("produce", "files", "--file", FOLDER / "bom.jsonl", "--whole")
    cli("produce", "files", "--keep-empty", stdin=b"\n")
    cli("produce", "files", "-m", "flag", stdin=b"ignored\n")
    assert json.loads(cli("produce", "files", "--lines", "-o", "json", stdin=b"").stdout)["confirmed"] == 0
    expected += [FILES["bom.jsonl"][0], b"", b"flag"]
    out = cli("consume", "files", "--from", "earliest", "-n", len(expected), "-o", "raw").stdout
    assert out == b"".join(payload + b"\n" for payload in expected), out

    ignored = cli("produce", "ignored", "--lines", "-n", 2, stdin=b"a\nb\nc\n")
    assert b"--count is ignored" in ignored.stderr and ignored.stdout.startswith(b"3 messages"), ignored

    error = cli("produce", "long", "--batch", 10, stdin=b"a\nb\n" + b"x" * (MESSAGE_BYTES_MAX + 1) + b"\nc\n", code=1).stderr
    assert b"line 3 of standard input" in error and b"Sent 2 messages" in error, error
    assert stats("long")["msgInCounter"] == 2

    for nothing in (subprocess.DEVNULL, b""):
        assert cli("produce", "default", stdin=nothing).stdout.startswith(b"1 message is durable")
    assert all(message["payload"].startswith("message 1 at") for message in read("default", 2))
    idle = Terminal("produce", "default", "--batch", 10, "--reconnect-timeout", 0, stdin=subprocess.PIPE)
    idle.expect("waiting for messages on standard input")
    os.write(idle.process.stdin.fileno(), b"a\n")
    assert read("default", 1)[0]["payload"] == "a"
    cluster.owner(PREFIX + "default").http("PUT", f"{ADMIN}/default/unload")
    idle.expect("Sent 1 message")
    assert idle.process.wait(timeout=60) == 69


def check_scripts():
    for kind in ("exclusive", "shared"):
        cli("produce", kind, "-n", 10, "-m", "{{n}}", "--batch", 10)
        runs = [read(kind, count, "--kind", kind) for count in (3, 3, 4)]
        assert [message["payload"] for run in runs for message in run] == list(range(1, 11)), runs
        assert stats(kind)["subscriptions"]["s"]["msgBacklog"] == 0

    creating = cli("consume", "script", "--timeout", "200ms", code=1).stderr
    assert b"no message within 200ms" in creating and b"durable subscription meridian-cli" in creating, creating
    cli("produce", "script", "-n", 2, "-m", "kept")
    first = cli("consume", "script", "-n", 1, "-o", "long")
    assert re.fullmatch(rb"\S+ \d+:0:-1 key=- from=\S+ kept\n", first.stdout) and b"--peek" in first.stderr, first
    assert b"received 1 message, then no more within 2s" in cli("consume", "script", "--timeout", 2, code=1).stderr
    assert list(stats("script")["subscriptions"]) == ["meridian-cli"]
    cli("produce", "script", "-m", "kept")
    look = ("consume", "script", "--non-durable", "--from", "earliest")
    with subprocess.Popen([BINARY, *look, *SERVICE], stdout=subprocess.PIPE) as other:
        try:
            assert other.stdout.readline() == cli(*look, "-n", 1).stdout == b"kept\n"
        finally:
            other.kill()
    assert stats("script")["subscriptions"]["meridian-cli"]["msgBacklog"] == 1
    assert b"is sent, but not stored" in cli("produce", "non-persistent://public/default/script").stdout
    wrong_port = ["--service-url", f"pulsar://127.0.0.1:{cluster.nodes[0].ports['http']}"]
    assert b"is an HTTP port" in cli("produce", "script", code=1, server=wrong_port).stderr


def check_looking() -> None:
    cli("produce", "invoices", "-n", 2, "-m", "{{n}}")
    for _ in range(2):
        look = cli("consume", "invoices", "--peek", "--from", "earliest", "-n", 2)
        assert (look.stdout, look.stderr) == (b"1\n2\n", b""), look
    for flags in (["--peek"], ["-s", "s", "--no-create"]):
        error = cli("consume", "invoices", "invocies", *flags, code=1).stderr
        assert b"invocies does not exist (did you mean invoices?)" in error, error
    assert PREFIX + "invocies" not in cluster.http("GET", ADMIN) and stats("invoices")["subscriptions"] == {}
    waiting = Terminal("consume", "invocies", "-n", 1)
    waiting.expect("did you mean invoices?")
    cli("produce", "invocies", "-m", "at last")
    waiting.finish()
    assert not cli("consume", "invoices", "-s", "meridian-cli", "--from", "earliest", "-n", 1).stderr

    for topic, flags in (("implied", ["-s", "s"]), ("implied-too", ["--non-durable"]), ("asked", ["-s", "s", "--create"])):
        error = cli("consume", topic, *flags, "--timeout", "200ms", code=1).stderr
        assert (b"--create" in error) == ("--create" not in flags), error
        assert PREFIX + topic in cluster.http("GET", ADMIN)

    cluster.http("PUT", "/admin/v2/namespaces/public/fixed")
    cluster.http("POST", "/admin/v2/namespaces/public/fixed/autoTopicCreation", {"allowAutoTopicCreation": False})
    cluster.http("PUT", "/admin/v2/persistent/public/fixed/orders/partitions", 2)
    error = cli("consume", "public/fixed/order", "-s", "s", code=1).stderr
    assert b"did you mean public/fixed/orders?" in error, error


def check_terminal():
    assert "did not exist" in Terminal("produce", "look", "-m", "older").finish()
    first = Terminal("consume", "look", "-n", 1)
    first.expect("add --from earliest")
    cli("produce", "look", "-m", "newer")
    assert "older\r\n" not in first.finish()
    for _ in range(2):
        assert "older\r\nnewer\r\n" in Terminal("consume", "look", "--from", "earliest", "-n", 2).finish()
    assert stats("look")["subscriptions"] == {}
    named = ("consume", "look", "-s", "named", "--from", "earliest", "-n", 1)
    assert "already exists" not in Terminal(*named).finish()
    assert "--from has no effect" in Terminal(*named).finish()

    misspelt = Terminal("consume", "loook", "-n", 1)
    misspelt.expect("does not exist")
    assert PREFIX + "loook" not in cluster.http("GET", ADMIN)
    cli("produce", "loook", "-m", "at last")
    assert "at last" in misspelt.finish()

    bar = r" \[[=> ]+\] +\d+%"
    assert re.search("produce" + bar, Terminal("produce", "look", "-n", 3, "--rate", 10).finish())
    for percent, sent in re.findall(r"(\d+)%  (\d) sent", Terminal("produce", "look", "-n", 4).finish()):
        assert int(percent) <= 25 * int(sent), (percent, sent)
    assert not cli("produce", "look", "-n", 3, "--rate", 10).stderr
    schema = FOLDER / "schema.json"
    schema.write_text('{"type": "STRING", "schema": "", "properties": {}}')
    upload = ("admin", "schemas", "upload", "typed", "--filename", schema)
    assert Terminal(*upload, server=ADMIN_URL).finish().split() == ["version", "0"]
    assert cli(*upload, server=ADMIN_URL).stdout.split() == [b"version.version", b"0"]
    backups = FOLDER / "backups"
    assert re.search("backup" + bar, Terminal("backup", "--to", backups, "--tenant", "public", server=ADMIN_URL).finish())
    assert re.search("restore" + bar, Terminal("restore", "--from", backups, "--verify", server=ADMIN_URL).finish())


try:
    check_terminal()
    official_client = cluster.client()
    check_partitions(official_client)
    check_chunks(official_client)
    official_client.close()
    check_several_topics()
    check_recreated_topic()
    check_write_errors()
    check_input()
    check_scripts()
    check_looking()
finally:
    cluster.stop()
