"""`meridian server --all-protocols` serves each protocol on its standard port, and a busy port's error names its flag.

It runs in a network namespace of its own, where the standard ports are free."""

import os
import socket
import subprocess
import sys

import pika
import requests
from confluent_kafka.admin import AdminClient
from paho.mqtt import publish
from region import BINARY, Region, run

STANDARD = {"kafka": 9092, "mqtt": 1883, "amqp": 5672, "rabbitmq_api": 15672}


def enter_network_namespace() -> None:
    if "ALL_PROTOCOLS_ISOLATED" not in os.environ:
        unshare = ["unshare", "--net", *(["-r"] if os.geteuid() else [])]
        if subprocess.run(["sh", "-c", '"$@" ip link set lo up', "sh", *unshare], capture_output=True).returncode:
            print("NOT RUN: needs ip, and a system that allows network namespaces (unshare)")
            sys.exit(0)
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "ALL_PROTOCOLS_ISOLATED": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def ports_of(region: Region) -> dict[str, int]:
    return {name: int(region.addresses[name].rsplit(":", 1)[1]) for name in (*STANDARD, "sql") if name in region.addresses}


def check_standard_ports(folder: str) -> None:
    region = Region(folder, "standard", "--all-protocols")
    try:
        assert ports_of(region) == STANDARD, region.addresses
        assert AdminClient({"bootstrap.servers": "127.0.0.1"}).list_topics(timeout=30).brokers
        publish.single("sensors/1", "on", qos=1, hostname="127.0.0.1")
        with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1")) as connection:
            connection.channel().queue_declare("jobs", durable=True)
        queues = requests.get("http://127.0.0.1:15672/api/queues", auth=("guest", "guest"), timeout=30).json()
        assert [queue["name"] for queue in queues] == ["jobs"], queues
    finally:
        region.stop()


def check_busy_ports(folder: str) -> None:
    for name, port in STANDARD.items():
        with socket.create_server(("127.0.0.1", port)):
            command = [BINARY, "server", "--data", f"{folder}/busy", "--all-protocols"]
            done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert done.returncode != 0 and f":{port}" in done.stderr and f"--{name.replace('_', '-')}-port" in done.stderr, done
    with socket.create_server(("127.0.0.1", 9092)), socket.create_server(("127.0.0.1", 1883)):
        region = Region(folder, "moved", "--all-protocols", "--kafka-port", "9192", "--mqtt-port", "")
        region.stop()
    assert ports_of(region) == {"kafka": 9192, "amqp": 5672, "rabbitmq_api": 15672}, region.addresses


if __name__ == "__main__":
    enter_network_namespace()
    first_line = run("--help")[1].splitlines()[0]
    assert all(name in first_line for name in ("Pulsar", "Kafka", "MQTT", "AMQP", "HTTP", "PostgreSQL")), first_line
    check_standard_ports(sys.argv[1])
    check_busy_ports(sys.argv[1])
