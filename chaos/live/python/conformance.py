"""Everything in `chaos/live/conformance`, with the official Python client against one server."""

import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

from region import Region

# As many as keep two cores busy: most cases wait for an answer.
WORKERS = "8"


def main():
    region = Region(sys.argv[1])
    said = {
        "CONFORMANCE_BROKER": f"pulsar://127.0.0.1:{region.ports['pulsar']}",
        "CONFORMANCE_HTTP": f"http://127.0.0.1:{region.ports['http']}",
    }
    cases = Path(__file__).parent.parent / "conformance"
    command = [sys.executable, "-m", "pytest", "-q", "-n", WORKERS, "--dist", "worksteal", "-p", "no:cacheprovider", str(cases)]
    report = Path(sys.argv[1], "conformance.xml")
    command.append(f"--junitxml={report}")
    done = subprocess.run(command, env={**os.environ, **said, "PYTHONDONTWRITEBYTECODE": "1"})
    assert done.returncode == 0, f"pytest ended with {done.returncode}"
    assert not ElementTree.parse(report).findall(".//skipped"), "cases may be skipped only against Apache Pulsar"
    region.stop()


main()
os._exit(0)
