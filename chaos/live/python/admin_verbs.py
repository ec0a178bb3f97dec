"""The example in the help of each verb of `meridian admin` runs, as the least role that the help names. What the examples have
set up is exported, applied to an empty region, and is the same there.

admin_verbs.py FOLDER [NAMESPACES [TOPICS]] also times so many namespaces with so many topics each.
"""

import json
import os
import pty
import re
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pulsar
from cluster import Cluster
from region import BINARY, Region, run
from tokens import Keys

REFUSED, USAGE, UNBUILT, CONFIG = 1, 2, 64, 78
NEW = "persistent://acme/orders/new"
NOUNS = "topics schemas topicPolicies resource-quotas namespaces ns-isolation-policy bookies broker-stats brokers cluster tokens"
NOUNS += " tenants master-keys resourcegroups clusters"
ROLES = {
    "An admin": "boss",
    "produce": "writer",
    "consume": "reader",
    "Any authenticated role": "nobody",
    "None": "nobody",
    "A super": "admin",
}
FIRST = ["clusters create", "resourcegroups create", "tenants create", "namespaces create", "topics create"]
LAST = ["tenants delete-key", "topics delete", "namespaces delete", "tenants delete", "resourcegroups delete", "clusters delete"]
LAST += ["brokers shutdown"]
DELAYED = ["topics reschedule-delayed", "topics cancel-delayed"]
IMPORT = ["tenants import-key"]
TABLES = ["topics enable-table", "topics table-status", "topics disable-table"]
WITH_STORE = ["namespaces set-storage-class", "topicPolicies set-storage-class"]
UNDOES = re.compile(r" (remove|delete|clear|revoke-|unsubscribe|truncate|skip|reset-namespace)")
# The examples that this region refuses, and a word of the reason.
REFUSALS = {
    "cluster cancel-drain": "node",
    "cluster remove-node": "node",
    "clusters get-cluster-migration": "no migration",
    "topicPolicies set-shadow-topics": "412",
    "topics offload": "no object store",
}


class Cli:
    def __init__(self, folder, config, tokens, *flags):
        self.region, self.tokens = Region(folder, "east", "--config", config, *flags), tokens
        self.region.token = tokens["admin"]
        self.node = f"127.0.0.1:{self.region.ports['http']}"

    def run(self, line, role="admin", stdin=subprocess.DEVNULL):
        command = [BINARY, "admin", "--admin-url", f"http://{self.node}", "--auth-token", f"token:{self.tokens[role]}"]
        return subprocess.run(command + line.split(), stdin=stdin, capture_output=True, text=True, timeout=1800)

    def __call__(self, line, code=0, **how):
        done = self.run(line, **how)
        assert done.returncode == code, (line, done.returncode, done.stdout[-2000:], done.stderr)
        return done.stdout + done.stderr

    def json(self, line):
        return json.loads(self(f"{line} -o json"))


def verbs_of(noun):
    commands, _, policies = run("admin", noun)[1].partition("remove-NAME):\n")
    names = re.findall(r"[\w-]+", policies.split("\n\n")[0])
    plain = re.findall(r"^  ([\w-]+)  ", commands, re.M)
    return plain + [f"{verb}-{name}" for name in names for verb in ("set", "get", "remove")]


def read_help(west):
    """Example, role and exit code of each verb. Those that `topics` shares with `topicPolicies` count once."""
    verbs = {noun: verbs_of(noun) for noun in NOUNS.split()}
    verbs["topics"] = [verb for verb in verbs["topics"] if verb == "delete" or verb not in verbs["topicPolicies"]]
    examples = {}
    names = [(noun, verb) for noun in verbs for verb in verbs[noun]]
    with ThreadPoolExecutor(4) as pool:
        pages = pool.map(lambda name: run("admin", *name, "--help")[1], names)
    for (noun, verb), page in zip(names, pages, strict=True):
        role = next(role for words, role in ROLES.items() if f"Permission:\n  {words}" in page)
        line = re.search(r"Examples:\n  meridian admin (.*)", page)[1]
        examples[f"{noun} {verb}"] = re.sub(r"west.example:\d+", west, line), role, UNBUILT if "Exit code 64" in page else 0
    assert len(examples) > 300, len(examples)
    return examples


def run_examples(cli, examples, names, real):
    wrong = []
    for name in names:
        line, role, code = examples[name]
        for sample, word in real.items():
            line = line.replace(sample, word)
        done = cli.run(line, role)
        if done.returncode != (REFUSED if name in REFUSALS else code) or REFUSALS.get(name, "") not in done.stderr:
            wrong.append(f"{line}, as {role}: exit {done.returncode}: {done.stderr}")
    assert not wrong, "\n".join(wrong)


def check_delayed(cli, examples):
    cli.region.http("POST", f"/topics/{NEW.replace('://', '/')}", {"messages": [{"payload": "later", "deliverAfterMs": 600_000}]})
    [message] = re.findall(r"^(\d+:\d+)\s", cli(f"topics list-delayed {NEW}"), re.M)
    run_examples(cli, examples, DELAYED, {"-m 12:0": f"-m {message}"})
    assert message not in cli(f"topics list-delayed {NEW}")


def check_messages(cli):
    """Publishes a compressed batch and looks at it; its ledger."""
    cli(f"topics create-subscription {NEW} -s a+b%20")
    assert cli.json(f"topics subscriptions {NEW}") == ["a+b%20"]
    client = cli.region.client(authentication=pulsar.AuthenticationToken(cli.tokens["admin"]))
    producer = client.create_producer(
        NEW, compression_type=pulsar.CompressionType.ZSTD, batching_enabled=True, batching_max_publish_delay_ms=600_000
    )
    for number, content in enumerate([b"one" * 2000, b"\x1b[2Jtwo", b"\xff\x00"]):
        producer.send_async(content, lambda *_: None, partition_key=f"k{number}", properties={"n": f"\x1b{number}"})
    producer.flush()
    client.close()
    seen = cli.json(f"topics peek-messages {NEW} -s a+b%20 -n 10 --details")
    assert [(one["key"], one["properties"]["n"]) for one in seen] == [(f"k{n}", f"\x1b{n}") for n in range(3)], seen
    assert [seen[0]["payload"], seen[1]["payload"], seen[2]["payloadBase64"]] == ["one" * 2000, "\x1b[2Jtwo", "/wA="]
    shown = cli(f"topics examine-messages {NEW}")
    assert "\x1b" not in shown and "\\u001b[2Jtwo" in shown and "ff 00" in shown, shown
    return seen[0]["messageId"].split(":")[0]


def check_round_trip(one, other, examples):
    for line in (
        f"topicPolicies set-max-producers {NEW} -p 7 --global",
        f"topicPolicies set-subscription-dispatch-rate {NEW} -s a+b%20 -md 3",
        "namespaces grant-subscription-permission acme/orders -s closed -rs app",
        "namespaces revoke-subscription-permission acme/orders -s closed -r app",
        "topics create non-persistent://acme/orders/seen",
        "topics create-partitioned-topic acme/orders/ü+%#: -p 2 -m 007=1.10",
    ):
        one(line)
    text = one("export")
    Path("all.yaml").write_text(text.replace("\n", "\r\n"), encoding="utf-16")
    empty = other("export")
    assert "there is no cluster west" in other("apply all.yaml --yes", CONFIG)
    other(examples["clusters create"][0])
    assert "+ tenant acme" in other("apply all.yaml --dry-run")
    assert "--yes" in other("apply all.yaml", USAGE)
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"n\n")
    other("apply all.yaml", REFUSED, stdin=terminal)
    assert other("export") == empty
    os.write(keyboard, b"y\n")
    other("apply all.yaml", stdin=terminal)
    assert other("export") == text
    assert other("apply all.yaml") == one("apply all.yaml") == "no changes\n"
    # What an export forgets would be missing in both exports.
    reads = [examples[name][0] for name in examples if re.match("namespaces (get-(?!topic-pos)|.*permissions$|subs)", name)]
    for line in (*reads, f"topicPolicies get {NEW}", f"topicPolicies get {NEW} -g", f"topics permissions {NEW}"):
        assert one(line) == other(line), line
    assert other.json(f"schemas get {NEW}")["data"] == one.json(f"schemas get {NEW}")["data"]
    assert one("export --tenant acme", role="boss") == one("export -n acme/orders")
    assert "does not exist" in one("export -n acme/other", REFUSED)


def write_file(namespaces, tenant="acme"):
    Path("file.json").write_text(json.dumps({"tenants": {tenant: {"namespaces": namespaces}}}, indent=1))


def check_changes(cli):
    def orders():
        return cli.json("export -n acme/orders")["tenants"]["acme"]["namespaces"]["orders"]

    def nulls(of, *parts):
        return {part: {key: None for key in of[part] if key != "replication"} for part in parts}

    before = orders()
    topics = {"new": nulls(before["topics"]["new"], "policies", "globalPolicies", "properties"), "paid": {"partitions": 5}}
    write_file({"orders": nulls(before, "policies", "properties", "permissions", "subscriptionPermissions") | {"topics": topics}})
    cli("apply file.json --yes")
    assert cli("apply file.json") == "no changes\n"
    after = orders()
    assert list(after) == ["bundles", "policies", "topicPermissions", "topics"] and list(after["policies"]) == ["replication"], (
        after
    )
    assert after["topics"].keys() == before["topics"].keys() and after["topics"]["paid"]["partitions"] == 5

    write_file({"more": {"topics": {"a": {}, "b": {"policies": {"maxMessageSize": "1G"}}, "c": {}}}})
    done = cli.run("apply file.json --yes -o json", "boss")
    assert [step["state"] for step in json.loads(done.stdout)] == ["applied"] * 3 + ["refused", "not applied"], done
    assert done.returncode == REFUSED and "3 of 5 changes applied" in done.stderr, done
    assert cli.json("topics delete acme/more/[ac] --regex") == ["persistent://acme/more/a"]
    Path("list.txt").write_text("\ufeffacme/more/b\r\n\r\n")
    assert cli.json("topics delete list.txt --from-file") == ["persistent://acme/more/b"]
    assert cli.json("topics list acme/more") == []
    cli("tenants create far -c west")
    assert "tenants far with" in cli("clusters delete west --all", USAGE)


def check_tables(cli, examples):
    try:
        run_examples(cli, examples, FIRST, {})
        cli("namespaces grant-permission acme/orders --role reader --actions consume")
        run_examples(cli, examples, TABLES + WITH_STORE, {})
    finally:
        cli.region.kill()


def check_three_nodes(folder):
    """A topic is made by its owner, and its policies are set at once by a node that may not know it yet."""
    topic = {"policies": {"maxProducers": 3}, "schemas": [{"type": "STRING"}]}
    write_file({f"n{number}": {"topics": {"a": topic, "b": topic, "c": topic | {"partitions": 2}}} for number in range(16)})
    cluster = Cluster(folder)
    try:
        where = ["--admin-url", f"http://127.0.0.1:{cluster.nodes[1].ports['http']}"]
        for end in ("161 of 161 changes applied\n", "no changes\n"):
            code, out, error = run("admin", *where, "apply", "file.json", "--yes")
            assert code == 0 and out.endswith(end), (out[-500:], error)
    finally:
        cluster.stop()


def check_size(one, other, namespaces, topics):
    def timed(cli, line):
        began = time.monotonic()
        return cli(line), time.monotonic() - began

    each = {"policies": {"messageTTL": "1h"}, "topics": {f"t{number}": {} for number in range(topics)}}
    write_file({f"n{number}": each for number in range(namespaces)}, "many")
    _, applied = timed(one, "apply file.json --yes")
    text, exported = timed(one, "export --tenant many")
    assert len(re.findall(r"t\d+: \{\}", text)) == namespaces * topics
    Path("many.yaml").write_text(text)
    other("apply many.yaml --yes")
    assert other("export --tenant many") == text
    call = statistics.median(timed(one, "namespaces list many")[1] for _ in range(11))
    print(
        f"{namespaces} x {topics}: apply {applied:.2f} s, export {exported:.2f} s, namespaces list {call * 1000:.1f} ms",
        flush=True,
    )


def main(folder, namespaces=20, topics=2):
    folder = os.path.abspath(folder)
    keys = Keys(folder, "secret")
    config, tokens = keys.config(f"{folder}/auth.toml"), {role: keys.token(role) for role in ROLES.values()}
    assert run("master-key", "create", "--out", f"{folder}/master.key")[0] == 0
    with open(config, "a") as file:
        file.write(f'\n[encryption]\nmaster_key_file = "{folder}/master.key"\n')
    one, other = (Cli(f"{folder}/{name}", config, tokens) for name in ("one", "other"))
    try:
        os.chdir(folder)
        order = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}
        Path("order.json").write_text(json.dumps({"type": "AVRO", "schema": order}))
        Path("order.avsc").write_text(json.dumps(order))
        examples = read_help(other.node)
        run_examples(one, examples, FIRST, {})
        one("namespaces grant-permission acme/orders --role writer --actions produce")
        one("namespaces grant-permission acme/orders --role reader --actions consume")
        real = {
            "-l 12": f"-l {check_messages(one)}",
            "node-1:8080": one.json("brokers list")[0],
            ",node-2:8080": "",
            "-e 3 -w 3 -a 2": "-e 1 -w 1 -a 1",
            "app,audit": "reader,audit",
        }
        check_delayed(one, examples)
        rest = [name for name in examples if name not in FIRST + DELAYED + IMPORT + TABLES + WITH_STORE + LAST]
        run_examples(one, examples, [name for name in rest if not UNDOES.search(name)], real)
        Path("acme.key.json").write_text(json.dumps(one.json("tenants export-key acme")))
        run_examples(one, examples, IMPORT, {})
        check_round_trip(one, other, examples)
        check_changes(other)
        one("namespaces set-subscription-auth-mode acme/orders -m None")
        one("namespaces set-clusters acme/orders -c east")
        undoing = sorted(filter(UNDOES.search, rest), key=lambda name: name.endswith(("truncate", "unsubscribe")))
        run_examples(one, examples, undoing, real)
        check_size(one, other, int(namespaces), int(topics))
        one("tenants update many -c east")
        run_examples(one, examples, LAST, {"delete acme": "delete --force acme"})
    finally:
        one.region.kill()
        other.region.kill()
    os.mkdir(f"{folder}/bucket")
    with open(config, "a") as file:
        file.write(f'\n[offload]\ndriver = "filesystem"\nbucket = "{folder}/bucket"\n')
    check_tables(Cli(f"{folder}/tables", config, tokens, "--worker"), examples)
    check_three_nodes(folder)


if __name__ == "__main__":
    main(*sys.argv[1:])
    os._exit(0)
