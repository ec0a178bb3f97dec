"""Functions from the command line: every verb, a pipeline that changes while it has a backlog, and `meridian trace`."""

import json
import os
import shlex
import sys
from pathlib import Path
from typing import Any

import pulsar
from region import Region, run, until

REFUSED, USAGE, UNSUPPORTED, CONFIG = 1, 2, 64, 78
PREFIX = "persistent://acme/orders/"
# Appends a letter, and fails on a message that starts with that letter and "!".
CODE = 'def process(input):\n    print("got", input)\n    assert input[:2] != "{0}!"\n    return input + "{0}"\n'
MANIFEST = """tenants:
  acme:
    maxFunctionMemoryBytes: 16G
    namespaces:
      orders:
        topics: {in: {partitions: 2}, p-c-input: {partitions: 2}}
pipelines:
  - name: p
    namespace: acme/orders
    input: in
    output: out
    defaults: {maxMessageRetries: 0, deadLetterTopic: failed, processingGuarantees: atleast_once}
    steps: [%s]
"""


class Cli:
    def __init__(self, region: Region) -> None:
        self.url = f"http://{region.host}:{region.ports['http']}"

    def text(self, line: str, code: int = 0) -> str:
        got, out, error = run(*shlex.split(line), "--admin-url", self.url)
        assert got == code, (line, got, out, error)
        return str(out + error)

    def json(self, line: str) -> Any:
        return json.loads(self.text(f"{line} --json"))

    def apply(self, steps: str, flags: str = "--yes", code: int = 0) -> str:
        """Applies a pipeline with a step for each letter."""
        text = MANIFEST % ", ".join(f"{{name: {name}, py: {name}.py}}" for name in steps)
        Path("app/p.yaml").write_text(text, encoding="utf-8-sig", newline="\r\n")
        return self.text(f"admin apply app/p.yaml {flags}", code)

    def wait_running(self, fqfn: str, count: int) -> None:
        status = f"admin functions status --fqfn {fqfn}"
        until(f"{count} instances of {fqfn} run", lambda: self.json(status)["numRunning"] == count)


def check_packages(cli: Cli) -> None:
    package = "function://public/default/a@1.10"
    cli.text(f"admin packages upload {package} --path app/a.py --description first -P zip=007")
    assert cli.json(f"admin packages get-metadata {package}")["properties"] == {"zip": "007"}
    cli.text(f"admin packages update-metadata {package} -d second")
    assert cli.json(f"admin packages get-metadata {package}")["description"] == "second"
    assert cli.json("admin packages list --type function public/default") == ["a"]
    assert cli.json("admin packages list-versions function://public/default/a") == ["1.10"]
    cli.text(f"admin packages download {package} --path package.py")
    assert Path("package.py").read_text() == CODE.format("a")
    Path("a.yaml").write_text("inputs: [007]\nresources: {cpu: 0.5}\nsubscriptionPosition: earliest\n")
    cli.text(f"admin functions create --py {package} --classname a --function-config-file a.yaml -o json --ram 1G")
    cli.text(f"admin packages delete {package}")
    cli.text(f"admin packages get-metadata {package}", REFUSED)


def check_verbs(cli: Cli) -> None:
    assert cli.json("admin functions list") == ["a"]
    config = cli.json("admin functions get --name a")
    assert (config["resources"]["cpu"], config["resources"]["ram"]) == (0.5, 1 << 30), config
    assert cli.text("admin functions trigger --name a --trigger-value ü --topic 007") == "üa\n"
    until("the line is logged", lambda: "got ü" in cli.text("admin functions logs --name a --instance-id 0"))
    assert cli.json("admin functions stats --name a")["receivedTotal"] == 1
    assert cli.json("admin functions-worker get-cluster") == [cli.json("admin functions-worker get-cluster-leader")]
    for verb in ("get-function-assignments", "function-stats"):
        assert "public/default/a" in cli.text(f"admin functions-worker {verb}")
    cli.text("""admin functions putstate --name a -s '{"key": "a/b ü", "stringValue": "007"}'""")
    assert cli.json("admin functions querystate --name a -k 'a/b ü'")["stringValue"] == "007"
    cli.text("admin functions stop --name a --instance-id 0")
    cli.wait_running("public/default/a", 0)
    cli.text("admin functions update --name a --py app/b.py --classname b")
    cli.text("admin functions start --name a")
    cli.text("admin functions restart --name a")
    Path("payload").write_text("x")
    assert cli.text("admin functions trigger --name a --trigger-file payload") == "xb\n"
    cli.text("admin functions download --name a --destination-file code.py")
    assert Path("code.py").read_text() == CODE.format("b")
    cli.text("admin functions delete --name a")
    cli.text("admin functions get --name a", REFUSED)
    assert "meridian functions test" in cli.text("admin functions localrun --py app/a.py", UNSUPPORTED)
    assert "meridian admin functions list" in cli.text("functions list", USAGE)
    assert run("functions", "init", "--help")[0] == 0


def check_trace(cli: Cli, producer: pulsar.Producer, consumer: pulsar.Consumer) -> None:
    sent, failing = producer.send(b"t"), producer.send(b"c!")
    result = consumer.receive(20_000)
    assert result.data() == b"tac"
    became = cli.json(f"trace {sent} {PREFIX}in")["became"]
    assert [(hop["depth"], hop["function"]) for hop in became] == [(1, "acme/orders/a"), (2, "acme/orders/c")], became
    for message_id in (result.message_id(), became[1]["output"]["messageId"]):
        _, first = cli.json(f"trace {message_id} {PREFIX}out")["cameFrom"]
        assert first["input"]["topic"] == f"{PREFIX}in-partition-{sent.partition()}", first
        assert first["input"]["messageId"].startswith(f"{sent.ledger_id()}:{sent.entry_id()}"), first
    line = "\n    function acme/orders/c: dead letter "
    until("the dead letter is traced", lambda: line in cli.text(f"trace {failing} {PREFIX}in"))


def check_changes(cli: Cli, producer: pulsar.Producer, consumer: pulsar.Consumer) -> None:
    def hold(step: str, payload: bytes) -> None:
        """Leaves a message in the backlog of a stopped step."""
        cli.text(f"admin functions stop --fqfn acme/orders/{step}")
        cli.wait_running(f"acme/orders/{step}", 0)
        trace = f"trace {producer.send(payload)} {PREFIX}in"
        until("the message waits", lambda: f"acme/orders/{step}: not processed yet" in cli.text(trace))

    # A new first step takes over the input's backlog.
    hold("a", b"m1")
    assert "2 of 2 changes applied" in cli.apply("bac")
    cli.text("admin functions start --fqfn acme/orders/a")
    assert consumer.receive(20_000).data() == b"m1bac"

    # A removed step stays until it has processed its backlog.
    hold("a", b"m2")
    assert "--prune" in cli.apply("bc", code=CONFIG)
    assert "backlog of 1" in cli.apply("bc", "--yes --prune", REFUSED)
    cli.text("admin functions start --fqfn acme/orders/a")
    cli.wait_running("acme/orders/a", 1)
    assert "- function acme/orders/a" in cli.apply("bc", "--yes --prune")
    assert consumer.receive(20_000).data() == b"m2bac"
    assert cli.json(f"admin topics subscriptions {PREFIX}p-a-input") == []

    # The first step is removed, and the second gets new code.
    Path("app/c.py").write_text(CODE.format("C"))
    assert '~ function acme/orders/c: {"code"' in cli.apply("bc", "--dry-run")
    cli.apply("c", "--yes --prune")
    producer.send(b"m3")
    assert consumer.receive(20_000).data() == b"m3C"

    hold("c", b"m4")
    assert "has a backlog of 1, so it is kept" in cli.apply("", "--yes --prune")
    assert cli.json("admin functions list --tenant acme --namespace orders") == []


def check_pipeline(cli: Cli, client: pulsar.Client) -> None:
    assert cli.apply("ac", "--dry-run").count("+ function") == 2
    cli.apply("ac", "", USAGE)
    assert "acme" not in cli.json("admin tenants list")
    cli.apply("ac")
    assert cli.apply("ac") == "no changes\n"
    cli.text("admin tenants update acme --quota function-cpu=16.5")
    tenant = cli.json("admin tenants get acme")
    assert (tenant["maxFunctionCpuMillis"], tenant["maxFunctionMemoryBytes"]) == (16_500, 16 << 30), tenant
    producer, consumer = client.create_producer(f"{PREFIX}in"), client.subscribe(f"{PREFIX}out", "check")
    check_trace(cli, producer, consumer)
    check_changes(cli, producer, consumer)


def main(directory: str) -> None:
    os.chdir(directory)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # `apply` must not find a terminal to ask on.
    Path("app").mkdir()
    for name in "abc":
        Path(f"app/{name}.py").write_text(CODE.format(name))
    region = Region(directory, "standalone", "--worker", "--process-functions")
    cli, client = Cli(region), region.client()
    try:
        until("the worker serves", lambda: region.ask("GET", "/admin/v3/functions/public/default")[0] == 200)
        check_packages(cli)
        check_verbs(cli)
        check_pipeline(cli, client)
        until("usage is reported", lambda: "functionInvocations" in cli.text("admin tenants usage"))
    finally:
        client.close()
        region.stop()


if __name__ == "__main__":
    main(sys.argv[1])
