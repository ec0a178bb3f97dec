"""What deploy/ holds for Prometheus and Grafana: every alert has its line in docs/guides/monitoring.md and passes its unit
tests; a real Prometheus has data for every panel and for every series that a rule reads, and notices a region that is
killed."""

import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from itertools import permutations
from pathlib import Path
from string import Template
from typing import Any

import dashboards
import yaml
from functions.plain import FLAGS, deploy
from geo.witness import Witness
from region import Region, joined, run, until
from scraped import KEPT, NAMESPACE, PLACES, Prometheus, exchange
from services.fixtures import Mqtt, amqp_channel

ROOT = Path(__file__).resolve().parents[3]
RULES, TESTS = (ROOT / "deploy/prometheus" / name for name in ("rules.yml", "rules_test.yml"))
LINE = re.compile(r"^\| `(Meridian\w+)` \| (\w+) \| `(.+?)`(?: for (\w+))? \| \S.* \| \S.* \|$", re.MULTILINE)
CHOSEN = {"cluster": "east", "namespace": NAMESPACE, "topic": KEPT, "remote": "west"}


def check_lines(rules: list[Any]) -> None:
    section = (ROOT / "docs/guides/monitoring.md").read_text().split("\n## Alerts\n")[1].split("\n## ")[0]
    rows = [row for row in section.splitlines() if row.startswith("| ")][1:]
    assert not [row for row in rows if not LINE.fullmatch(row)], f"each line under Alerts is that of a rule in {RULES}"
    written = set(LINE.findall(section))
    ruled = {(rule["alert"], rule["labels"]["severity"], rule["expr"], rule.get("for", "")) for rule in rules}
    assert written == ruled, f"only in monitoring.md: {written - ruled}; only in rules.yml: {ruled - written}"


def check_tests(promtool: str, rules: list[Any]) -> None:
    cases = [case for test in yaml.safe_load(TESTS.read_text())["tests"] for case in test["alert_rule_test"]]
    tested = {(case["alertname"], "exp_alerts" in case) for case in cases}
    lacking = {(rule["alert"], fires) for rule in rules for fires in (True, False)} - tested
    assert not lacking, f"no test in which an alert fires (True) or keeps quiet (False): {lacking}"
    for words in (["check", "rules", str(RULES)], ["test", "rules", str(TESTS)]):
        subprocess.run([promtool, *words], check=True, timeout=120)


def check_board(prometheus: Prometheus, file: Path) -> int:
    """Every query has data, with one value of each variable chosen and with all, and gives the labels of its legend."""
    board = json.loads(file.read_text())
    offers = dashboards.choices(board)
    targets = [target for panel in board["panels"] for target in panel.get("targets", [])]
    queries = {target["expr"]: re.findall(r"{{(\w+)}}", target["legendFormat"]) for target in targets}
    for query, labels in (queries | dict.fromkeys(offers.values(), ())).items():
        for chosen in (CHOSEN, {**dict.fromkeys(CHOSEN, ".*"), "cluster": "east"}):
            filled = Template(query).safe_substitute({"__rate_interval": "1m", **{name: chosen[name] for name in offers}})
            until(f"{file.name} has data for {filled}", partial(prometheus.series, filled))
            unnamed = [one for one in prometheus.series(filled) if not one["metric"].keys() >= set(labels)]
            assert not unnamed, f"{file.name}: the legend of {query} wants {labels}: {unnamed}"
    return len(queries)


def use_worker(region: Region, files: Path) -> None:
    """Gives a function, both kinds of connectors, a table and SQL their series."""
    deploy(region, "public/default/echo", "def process(input):\n    return input\n", inputs=["in"])
    region.http("PUT", "/admin/v2/persistent/public/default/lines")
    source, sink = (json.dumps({key: str(files)}) for key in ("inputDirectory", "directory"))
    for words in (
        ["admin", "sources", "create", "--name", "lines", "-t", "file", "--source-config", source],
        ["admin", "sinks", "create", "--name", "copy", "-t", "file", "-i", "lines", "--sink-config", sink],
        ["admin", "topics", "enable-table", "lines"],
        ["sql", "select count(*) from lines"],
    ):
        code, _, error = run(*words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
        assert code == 0, (words, error)


def use_auto_failover(regions: dict[str, Region], witness: Witness) -> None:
    """Each region becomes the primary of a namespace, because only a primary reports whether its standbys are ready."""
    for primary, standby in permutations(regions):
        region, namespace = regions[primary], f"acme/{primary}"
        region.http("PUT", f"/admin/v2/namespaces/{namespace}", {"replication_clusters": [primary]})
        for words in (
            ["add-witness", "--url", witness.url],
            ["protect", "--namespace", namespace, "--primary", primary, "--standby", standby, "--auto-failover", "60s"],
        ):
            code, _, error = run("geo", *words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
            assert code == 0, (words, error)


def main() -> None:
    rules = [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]
    check_lines(rules)
    program, promtool = (shutil.which(name, path=PLACES) for name in ("prometheus", "promtool"))
    if not program or not promtool:
        print("NOT RUN: there is no prometheus with its promtool; .ci/prometheus fetches them")
        return
    check_tests(promtool, rules)
    folder = Path(sys.argv[1])
    files = folder.resolve() / "files"
    files.mkdir()
    with ExitStack() as stack:
        os.environ["MERIDIAN_AUDIT__ENABLED"] = "true"
        regions = joined(folder, *FLAGS, f"--allow-dir=public={files}", "--mqtt-port", "0", "--amqp-port", "0")
        for region in regions.values():
            stack.callback(region.kill)
        for region in regions.values():
            use_worker(region, files)
        witness = Witness(folder)
        stack.callback(witness.kill)
        use_auto_failover(regions, witness)
        prometheus = Prometheus(program, folder / "prometheus", regions, [RULES])
        stack.enter_context(prometheus.process)
        stack.callback(prometheus.process.kill)
        clients = {name: region.client() for name, region in regions.items()}
        stack.callback(exchange(clients).clear)
        for client in clients.values():
            stack.callback(client.close)
        clients["east"].subscribe(KEPT, "nobody reads").close()
        for region in regions.values():
            region.http("GET", "/admin/v3/transactions/coordinatorStats")  # A coordinator has metrics once it is loaded.
            region.http("POST", f"/admin/v2/kafka/{NAMESPACE}/groups/idle/offsets", {"topic": "kept", "toEarliest": True})
            mqtt_port, amqp_port = (int(region.addresses[name].rsplit(":", 1)[1]) for name in ("mqtt", "amqp"))
            Mqtt(mqtt_port).close()
            amqp_channel(amqp_port).connection.close()
        for name in {name for rule in rules for name in re.findall(r"\b(?:meridian|pulsar)_\w+", rule["expr"])}:
            prometheus.expect(f"count(count by (cluster) ({name}))", 2)
        boards = sorted((ROOT / "deploy/grafana").glob("*.json"))
        queries = sum(check_board(prometheus, file) for file in boards)
        assert queries > 0, boards
        # How full the disk of this machine is, is no matter of the test.
        prometheus.expect('absent(ALERTS{alertname!~"MeridianVolume.*|MeridianNotScraped"})', 1)
        regions["west"].kill()
        prometheus.expect('count(ALERTS{alertname="MeridianNodeDown",kubernetes_pod_name="west-0"})', 1)
        prometheus.expect('count(ALERTS{alertname="MeridianVoterDisconnected",cluster="east",voter="west"})', 1)
        print(f"{len(rules)} alerts, {queries} queries of {len(boards)} boards")


if __name__ == "__main__":
    main()
