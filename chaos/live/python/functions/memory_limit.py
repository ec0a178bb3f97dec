"""A function whose `--ram` exceeds the worker's memory is stopped while it grows, and other functions keep running."""

import sys
from contextlib import ExitStack

from fixture import FOLDER, Functions, Worker, eventually, module, run_checks
from region import Region

BUDGET_MIB = 150
# Records its size in MiB while it takes 1 GiB. Its pace keeps the result independent of the machine's load.
GROWING = """
import time

def process(path):
    blocks = []
    with open(path, "w", buffering=1) as sizes:
        for _ in range(128):
            blocks.append(b"x" * (8 << 20))
            print(8 * len(blocks), file=sizes)
            time.sleep(0.004)
"""


def webassembly(f: Functions) -> None:
    f.create("module", module("commands"), resources={"ram": 2 << 30}, maxMessageRetries=0)
    f.send("module-in", [";".join(["leak"] * 16)])
    f.reports("module", "the worker is out of memory; use less")
    f.call("DELETE", "module")


def process(f: Functions) -> None:
    (code := FOLDER / "growing.py").write_text(GROWING)
    settings = {"resources": {"ram": 2 << 30}, "customRuntimeOptions": {"directories": [str(granted)]}}
    f.create("process", code, py=code.name, className="growing", maxMessageRetries=0, **settings)
    f.send("process-in", [granted / "sizes"])
    f.reports("process", "the worker is out of memory")
    peak = int((granted / "sizes").read_text().split()[-1])
    print(f"stopped at {peak} MiB")
    assert peak < 3 * BUDGET_MIB, peak
    f.call("DELETE", "process")


if __name__ == "__main__":
    with ExitStack() as stack:
        (granted := (FOLDER / "granted").resolve()).mkdir()
        region = Region(FOLDER, "standalone")
        stack.callback(region.kill)
        flags = "--process-functions", f"--python={sys.executable}", f"--memory={BUDGET_MIB}M", f"--allow-dir=public={granted}"
        stack.callback(Worker("worker", [region], *flags).kill)
        functions = Functions(region)
        stack.callback(functions.client.close)
        eventually(lambda: functions.ask("GET", "")[0], 200)
        functions.create("quiet", module("copy"))
        run_checks([webassembly, process], functions)
        assert functions.call("POST", "quiet/trigger", data="served") == "served"
        assert functions.running("quiet")[0]["numRestarts"] == 0
