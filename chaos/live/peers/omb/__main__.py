"""Runs the OpenMessaging Benchmark against servers that are already running, and tabulates all results in OUT."""

import argparse
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path
from string import Template

from .. import build
from ..failure import Failure
from . import table

SERVER = re.compile(
    r"(?P<name>[^=/]+)=(pulsar://(?P<pulsar>[^/,]+),(?P<admin>http://[^/]+)|kafka://(?P<kafka>[^/,]+)(/no-fsync)?)"
)
SERVER_FORMS = "NAME=pulsar://HOST:PORT,http://HOST:PORT or NAME=kafka://HOST:PORT[/no-fsync]"
# For creating topics and connecting, beyond the duration of a run.
SETUP_SECONDS = 180


def parse_server(text: str) -> re.Match[str]:
    if server := SERVER.fullmatch(text):
        return server
    raise argparse.ArgumentTypeError(f"{text} is not {SERVER_FORMS}")


def parse_rates(text: str) -> list[int]:
    return [int(rate) for rate in text.split(",")]


def fill(template: str, **values: object) -> str:
    return Template(Path(__file__).with_name(template).read_text()).substitute(values)


def driver_file(server: re.Match[str], replicas: int) -> str:
    quorums = {"replicas": replicas, "majority": replicas // 2 + 1}
    if server["kafka"]:
        flush = "" if server[0].endswith("/no-fsync") else "flush.messages=1"
        return fill("kafka.yaml", address=server["kafka"], flush=flush, **quorums)
    try:
        with urllib.request.urlopen(f"{server['admin']}/admin/v2/clusters", timeout=30) as response:
            cluster = json.load(response)[0]
    except OSError as error:
        raise Failure(f"cannot list the clusters of {server['name']} at {server['admin']}: {error}") from error
    cores = len(os.sched_getaffinity(0))
    return fill("pulsar.yaml", address=server["pulsar"], admin_url=server["admin"], cluster=cluster, cores=cores, **quorums)


def is_complete(result: Path) -> bool:
    try:
        return bool(json.loads(result.read_text()))
    except FileNotFoundError, ValueError:
        return False


def run(command: list[str], server: re.Match[str], rate: int, args: argparse.Namespace) -> None:
    """Adds one round to the results."""
    names = (args.out.resolve() / f"{server['name']}.{rate}.{number}.json" for number in itertools.count(1))
    result = next(path for path in names if not path.exists())
    payload = json.dumps(str(args.source.resolve() / "payload" / "payload-1Kb.data"))
    print(f"{server['name']}: {rate} messages/s", file=sys.stderr)
    with tempfile.TemporaryDirectory() as scratch, result.with_suffix(".log").open("w") as log:
        Path(scratch, "driver.yaml").write_text(driver_file(server, args.replicas))
        Path(scratch, "workload.yaml").write_text(fill("workload.yaml", rate=rate, payload=payload, **vars(args)))
        arguments = [*command, "--drivers", "driver.yaml", "--output", str(result), "workload.yaml"]
        deadline = time.monotonic() + 60 * (args.warm_up + args.minutes) + SETUP_SECONDS
        with subprocess.Popen(arguments, cwd=scratch, stdout=log, stderr=log) as process:
            while process.poll() is None and time.monotonic() < deadline and not is_complete(result):
                time.sleep(1)
            # The Kafka driver leaves a thread running, so its JVM never exits.
            process.kill()
    if not is_complete(result):
        result.unlink(missing_ok=True)
        raise Failure(f"the run against {server['name']} gave no result; see {log.name}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m peers.omb", description=__doc__)
    parser.add_argument("source", type=Path, help="a checkout of openmessaging/benchmark")
    parser.add_argument("out", type=Path)
    parser.add_argument("servers", nargs="*", type=parse_server, help=SERVER_FORMS)
    parser.add_argument("--rates", type=parse_rates, default=[10_000, 50_000], help="messages/s, comma-separated")
    for flag, default in {"partitions": 16, "replicas": 1, "rounds": 1, "minutes": 1, "warm-up": 1}.items():
        parser.add_argument(f"--{flag}", type=int, default=default)
    parser.add_argument("--build", type=Path, default=Path("target/peers"))
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    for _, rate, server in itertools.product(range(args.rounds), args.rates, args.servers):
        run(build.omb_command(args.source, args.build), server, rate, args)
    text = table.render(args.out)
    (args.out / "table.md").write_text(text)
    print(text, end="")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
