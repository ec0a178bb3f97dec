"""Kafka Streams with `exactly_once_v2` counts each record once, while every node and the application itself are killed.

Not part of CI. It needs `mvn` and `javac`, and fetches Kafka Streams into `target/kafka-streams`.
"""

import subprocess
import sys
from pathlib import Path

from exactly_once import Pipeline, run_on_three_nodes
from java_client import FAST_START

LIVE = Path(__file__).resolve().parents[2]
SOURCES, CLASSES = LIVE / "clients/java/streams", LIVE.parents[1] / "target/kafka-streams"


def build():
    if not any(CLASSES.glob("*.jar")):
        subprocess.run(
            ["mvn", "-q", "-B", "dependency:copy-dependencies", f"-DoutputDirectory={CLASSES}"], cwd=SOURCES, check=True
        )
    subprocess.run(["javac", "-proc:none", "-cp", f"{CLASSES}/*", "-d", CLASSES, SOURCES / "Counting.java"], check=True)


def command(clients, *settings):
    options = [f"-Dorg.slf4j.simpleLogger.logFile={sys.argv[1]}/streams.log", f"-Djava.io.tmpdir={sys.argv[1]}"]
    arguments = [clients.settings["bootstrap.servers"], *settings]
    return ["java", *FAST_START, *options, "-cp", f"{CLASSES}:{CLASSES}/*", "Counting", *arguments]


def counts(nodes, clients):
    with Pipeline(clients, {"counts": command(clients)}) as pipeline:
        pipeline.run_through_kills(nodes)
        print(f"{sum(pipeline.next.values())} records were counted once")


if __name__ == "__main__":
    build()
    run_on_three_nodes([counts])
