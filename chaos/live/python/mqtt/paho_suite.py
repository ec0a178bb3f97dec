"""Runs the broker tests of Eclipse's paho.mqtt.testing, unchanged, against a port on this machine. Not in CI.

Usage: paho_suite.py CHECKOUT PORT

Each test runs in its own process, because a failed one leaves clients connected that disturb the next.
"""

import re
import subprocess
import sys
from pathlib import Path

# The suites set these globals only when they are the main program, and one of them cannot be given a port.
RUNNER = """
import logging, os, sys, unittest
suite = __import__(sys.argv[1])
suite.host, suite.port, suite.topic_prefix = "127.0.0.1", int(sys.argv[3]), "client_test5/"
suite.topics = ("TopicA", "TopicA/B", "Topic/C", "TopicA/C", "/TopicA")
suite.wildtopics = ("TopicA/+", "+/C", "#", "/#", "/+", "+/+", "TopicA/#")
suite.nosubscribe_topics = ("test/nosubscribe",)
logging.getLogger().setLevel(logging.ERROR)
os._exit(not unittest.main(suite, argv=["", "Test." + sys.argv[2]], exit=False).result.wasSuccessful())
"""


def passes(directory: Path, suite: str, test: str, port: str) -> bool:
    command = [sys.executable, "-c", RUNNER, suite, test, port]
    try:
        result = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=45)
    except subprocess.TimeoutExpired:
        print(f"FAILED {suite} {test}: timed out", flush=True)
        return False
    if result.returncode:
        print(f"FAILED {suite} {test}\n{result.stderr[-1000:]}", flush=True)
    return result.returncode == 0


def main() -> None:
    directory = Path(sys.argv[1]) / "interoperability"
    for suite in ("client_test", "client_test5"):
        tests = re.findall(r"^ +def (test\w+)", (directory / f"{suite}.py").read_text(), re.MULTILINE)
        passed = sum(passes(directory, suite, test, sys.argv[2]) for test in tests)
        print(f"{suite}: {passed} of {len(tests)} passed", flush=True)


if __name__ == "__main__":
    main()
