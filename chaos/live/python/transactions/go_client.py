"""Everything in `chaos/live/clients/go/transactions` against three nodes."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import Cluster


def main():
    program = Path(os.environ.get("MERIDIAN_CLIENTS", ""), "go-transactions").resolve()
    if not program.exists():
        print("NOT RUN: the Go client could not be made", flush=True)
        return
    cluster = Cluster(sys.argv[1])
    addresses = {"CONFORMANCE_BROKER": cluster.url(), "CONFORMANCE_HTTP": f"http://127.0.0.1:{cluster.nodes[0].ports['http']}"}
    subprocess.run([program, "-test.timeout=4m", "-test.parallel=16", *sys.argv[2:]], env=os.environ | addresses, check=True)
    cluster.stop()


main()
os._exit(0)
