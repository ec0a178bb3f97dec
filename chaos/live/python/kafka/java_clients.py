"""Kafka's Java producer, consumer and admin client against one node: `chaos/live/clients/java/kafka`."""

import subprocess
import sys

from java_client import CLASSES, FAST_START
from kafka_clients import KafkaServer, run_checks

KAFKA_CLASSES = CLASSES.with_name("java-kafka")


def java_clients(server):
    command = ["java", *FAST_START, "-cp", f"{KAFKA_CLASSES}:{KAFKA_CLASSES}/*", "KafkaClients"]
    subprocess.run([*command, f"127.0.0.1:{server.ports['kafka']}"], check=True, timeout=120)


if __name__ == "__main__":
    if (KAFKA_CLASSES / "KafkaClients.class").exists():
        node = KafkaServer(sys.argv[1])
        run_checks([java_clients], [node], node)
    print("NOT RUN: the Java client could not be made")
