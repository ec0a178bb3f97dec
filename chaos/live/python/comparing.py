"""`chaos/live/peers`: its own tests, a tiny run of every row, and no figure from a server that stalls or dies."""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from region import Region

LIVE = Path(__file__).resolve().parent.parent
ROUNDS = 5
ROWS = 6


def clients() -> list[str]:
    """Python, and those whose libraries `cargo xtask merge-check` could fetch."""
    folder = Path(os.environ.get("MERIDIAN_CLIENTS", ""))
    return ["python", *(name for name, made in (("java", "java/Exchange.class"), ("go", "go")) if (folder / made).exists())]


def start(region: Region, out: Path, *flags: str) -> subprocess.Popen[str]:
    server = f"Meridian=pulsar://127.0.0.1:{region.ports['pulsar']},{region.process.pid}"
    command = [sys.executable, "-m", "peers", "run", str(out), server, "--scale=0.005", "--warm-up=1", *flags]
    return subprocess.Popen(command, cwd=LIVE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def whole_run(region: Region, out: Path) -> None:
    run = start(region, out, f"--rounds={ROUNDS}", f"--clients={','.join(clients())}")
    table, said = run.communicate()
    assert run.returncode == 0, said
    legs = json.loads((out / "raw.json").read_text())["legs"]
    assert len(legs) == (1 + ROUNDS) * ROWS * len(clients()), len(legs)
    assert all(leg["seconds"] > 0 and leg["server_cpu"] > 0 and leg["client_cpu"] > 0 for leg in legs), legs
    assert table == (out / "table.md").read_text()
    assert "Read the tail" in (out / "chart.svg").read_text()


def half_run(region: Region, out: Path, harm: Callable[[], None]) -> None:
    run = start(region, out, "--rounds=10000", "--clients=python", "--rows=tail", "--patience=5")
    assert run.stderr and any("round 2 " in line for line in run.stderr), "the run ended before the server was harmed"
    harm()
    table, said = run.communicate()
    assert run.returncode == 1 and "no figures: Meridian with the client python" in said, (run.returncode, said)
    assert not table and not list(out.iterdir()), table


def main() -> None:
    subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "peers"], cwd=LIVE, check=True)
    folder = Path(sys.argv[1]).resolve()
    region = Region(folder)
    whole_run(region, folder / "whole")
    half_run(region, folder / "stalled", region.freeze)
    region.thaw()
    half_run(region, folder / "dead", region.kill)


main()
