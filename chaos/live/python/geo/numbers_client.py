"""The Python client of connected.py, which describes its input and output."""

import os
import sys
from functools import partial
from typing import Any

import pulsar


def report(line: str) -> None:
    # One write for each line, because several threads report.
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def on_message(consumer: Any, message: Any) -> None:
    report(f"received {message.data().decode()}")
    consumer.acknowledge(message)


def on_receipt(number: str, result: Any, _message_id: Any) -> None:
    report(f"receipt {number}" if result == pulsar.Result.Ok else f"error {result}")


def main(url: str, topic: str) -> None:
    client = pulsar.Client(url, logger=pulsar.FileLogger(pulsar.LoggerLevel.Info, "/dev/stderr"))
    client.subscribe(topic, "app", pulsar.ConsumerType.Shared, message_listener=on_message)
    producer = client.create_producer(topic, send_timeout_millis=0, block_if_queue_full=True)
    for number in map(str.strip, sys.stdin):
        producer.send_async(number.encode(), partial(on_receipt, number))
    # The client's threads would delay a normal exit.
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
