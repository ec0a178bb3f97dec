"""Everything in `chaos/live/clients/go/admin` against one server: the Go admin client, and the calls of Terraform and KEDA."""

import os
import subprocess
import sys
from pathlib import Path

from region import Region


def main() -> None:
    program = Path(os.environ.get("MERIDIAN_CLIENTS", ""), "go-admin").resolve()
    if not program.exists():
        print("NOT RUN: the Go client could not be made", flush=True)
        return
    region = Region(sys.argv[1])
    doors = {
        "CONFORMANCE_BROKER": f"pulsar://127.0.0.1:{region.ports['pulsar']}",
        "CONFORMANCE_HTTP": f"http://127.0.0.1:{region.ports['http']}",
    }
    try:
        subprocess.run([program, "-test.timeout=4m", *sys.argv[2:]], env=os.environ | doors, check=True)
    finally:
        region.stop()


main()
os._exit(0)
