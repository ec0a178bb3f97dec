"""A real Prometheus scrapes two regions, one of them over its limit of series: every core name has data, series end with their
topic, and no counter runs backwards. Folders after the first hold Grafana's dashboards, whose panels with data are counted."""

import json
import os
import re
import shutil
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import dashboards
import pulsar
from region import Region, free_ports, joined, until

# `.ci/prometheus` puts one there.
PLACES = os.pathsep.join([os.environ["PATH"], str(Path(__file__).resolve().parents[3] / "target/prometheus/usr/bin")])
NAMESPACE = "acme/orders"
KEPT, ENDED = (f"persistent://{NAMESPACE}/{name}" for name in ("kept", "ended"))
MESSAGES = 10
# Dashboards read these names as Pulsar spells them.
SPELLINGS = re.compile(r"pulsar_entry_size_le_\d+_[km]b .* abbreviated units|pulsar_lb_directMemory_usage .* 'camelCase'")


class Prometheus:
    """Scrapes with the labels that Pulsar's Helm chart adds. With rules, it also scrapes the metrics of functions."""

    def __init__(self, program: str, folder: Path, regions: dict[str, Region], rules: Sequence[Path] = ()) -> None:
        targets = [
            {"targets": [f"127.0.0.1:{region.ports['http']}"], "labels": {"kubernetes_pod_name": f"{name}-0"}}
            for name, region in regions.items()
        ]
        folder.mkdir()
        job = {"job_name": "broker", "scrape_interval": "1s", "static_configs": targets}
        jobs = [job, job | {"job_name": "functions", "metrics_path": "/metrics/functions"}] if rules else [job]
        config = {"global": {"evaluation_interval": "1s"}, "rule_files": list(map(str, rules)), "scrape_configs": jobs}
        (folder / "prometheus.yml").write_text(json.dumps(config))
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={self.address}"]
        with (folder / "server.log").open("wb") as log:
            self.process = subprocess.Popen([program, *flags], cwd=folder, stderr=log)

    def values(self, query: str) -> list[float]:
        return [float(one["value"][1]) for one in self.series(query)]

    def series(self, query: str) -> list[Any]:
        """Nothing while it starts, or for a query that it refuses."""
        url = f"http://{self.address}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
        try:
            with urllib.request.urlopen(url, timeout=30) as answer:
                data = json.load(answer)["data"]
        except urllib.error.URLError:
            return []
        return data["result"] if data["resultType"] == "vector" else []

    def expect(self, query: str, *values: float) -> None:
        until(f"{query} gives {values}", lambda: self.values(query) == list(values))


def exchange(clients: dict[str, pulsar.Client]) -> list[object]:
    """East publishes to both topics and both regions read; what is given back keeps them connected."""
    connected = []
    for topic in (KEPT, ENDED):
        consumers = [client.subscribe(topic, 's"1\\', consumer_type=pulsar.ConsumerType.Shared) for client in clients.values()]
        producer = clients["east"].create_producer(topic, batching_enabled=False)
        for _ in range(MESSAGES):
            producer.send(b"x" * 1000)
            for consumer in consumers:
                consumer.receive(30_000)
        if topic == KEPT:
            connected += [producer, *consumers]
        else:
            for one in (producer, *consumers):
                one.close()
    return connected


def check_names(prometheus: Prometheus) -> None:
    prometheus.expect("sum by (cluster) (pulsar_out_messages_total)", 2 * MESSAGES, 2 * MESSAGES)
    prometheus.expect("count(count by (cluster) (rate(pulsar_in_messages_total[1m])))", 2)
    for name in dashboards.CORE:
        prometheus.expect(f'count(count by (cluster) ({name}{{job="broker"}}))', 2)
    prometheus.expect('count(pulsar_replication_rate_out{cluster="east",remote_cluster="west",topic!=""} > 0)', 2)
    prometheus.expect('count(pulsar_replication_throughput_in{cluster="west",remote_cluster="east",topic=""} > 0)', 1)
    prometheus.expect('pulsar_subscription_back_log{cluster="west"}', 2 * MESSAGES)
    prometheus.expect("count(0 < pulsar_lb_memory_usage < 100)", 2)
    prometheus.expect('pulsar_lb_bundles_split_total{cluster="east"}', 1)


def check_format(promtool: str, page: str) -> None:
    done = subprocess.run([promtool, "check", "metrics"], input=page, capture_output=True, text=True, timeout=60)
    findings = [line for line in (done.stdout + done.stderr).splitlines() if line and not SPELLINGS.fullmatch(line)]
    assert not findings, findings


def check_end(prometheus: Prometheus, regions: dict[str, Region]) -> None:
    for region in regions.values():
        region.ask("DELETE", f"/admin/v2/{ENDED.replace('://', '/')}?force=true")
    prometheus.expect(f'pulsar_topics_count{{namespace="{NAMESPACE}"}}', 1, 1)
    prometheus.expect(f'absent({{topic="{ENDED}"}})', 1)
    for name in ("pulsar_in_messages_total", "pulsar_out_messages_total"):
        prometheus.expect(f'{name}{{cluster="west",namespace="{NAMESPACE}"}}', 2 * MESSAGES)
        prometheus.expect(f"sum(resets({name}[10m]))", 0)


def main() -> None:
    program, promtool = (shutil.which(name, path=PLACES) for name in ("prometheus", "promtool"))
    if not program or not promtool:
        print("NOT RUN: there is no prometheus with its promtool; .ci/prometheus fetches them")
        return
    folder, *boards = map(Path, sys.argv[1:])
    with ExitStack() as stack:
        os.environ["MERIDIAN_METRICS__NETWORK_GBPS"] = "10"
        regions = joined(folder)
        for region in regions.values():
            stack.callback(region.stop)
        prometheus = Prometheus(program, folder / "prometheus", regions)
        stack.enter_context(prometheus.process)
        stack.callback(prometheus.process.kill)
        regions["west"].stop()
        os.environ["MERIDIAN_METRICS__MAX_SERIES"] = "1"
        regions["west"].start()
        regions["east"].http("PUT", f"/admin/v2/namespaces/{NAMESPACE}/0x00000000_0x40000000/split")
        clients = {name: region.client() for name, region in regions.items()}
        stack.callback(exchange(clients).clear)
        for client in clients.values():
            stack.callback(client.close)
        check_names(prometheus)
        for region in regions.values():
            check_format(promtool, region.http("GET", "/metrics"))
        pods = dict.fromkeys(("broker", "instance", "kubernetes_pod_name"), "east-0")
        chosen = {"cluster": "east", "DataSource": "east", "namespace": NAMESPACE, "topic": KEPT, **pods}
        for one in boards:
            dashboards.report(one, chosen, lambda query: bool(prometheus.values(query)))
        check_end(prometheus, regions)


if __name__ == "__main__":
    main()
