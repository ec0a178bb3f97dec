"""Measures a node with a memory limit of 1 GiB and many AMQP queues with a backlog, before and after `kill -9`. A fanout exchange
fills them. Writes `many_queues.json` into DIRECTORY."""

import argparse
import tempfile
import time
from contextlib import ExitStack
from itertools import batched
from pathlib import Path

from measured_server import report, seconds_of, status_mib
from pika.exceptions import ConnectionClosedByBroker
from region import until
from services.fixtures import Server, amqp_channel, amqp_take

QUEUES_PER_EXCHANGE = 100
UNCONFIRMED_MESSAGES = 100
BODY = bytes(100)
INTERNAL_ERROR = 541


def fill(server: Server, queues: int, messages: int) -> None:
    channel = amqp_channel(server, confirms=False, heartbeat=0)
    channel.tx_select()
    for numbers in batched(range(queues), QUEUES_PER_EXCHANGE, strict=False):
        exchange = f"e{numbers[0]}"
        channel.exchange_declare(exchange, "fanout", durable=True)
        for number in numbers:
            channel.queue_declare(f"q{number}", durable=True)
            channel.queue_bind(f"q{number}", exchange)
        for batch in batched(range(messages), UNCONFIRMED_MESSAGES, strict=False):
            for _ in batch:
                channel.basic_publish(exchange, "", BODY)
            channel.tx_commit()
    channel.connection.close()


def check_queue(server: Server, number: int, messages: int) -> None:
    channel = amqp_channel(server, heartbeat=0)
    assert channel.queue_declare(f"q{number}", passive=True).method.message_count == messages
    amqp_take(channel, f"q{number}", 1, auto_ack=False)
    channel.connection.close()


def wait_for_queue(server: Server, number: int, messages: int) -> None:
    """A read can fail soon after a restart. An application then connects again."""

    def has_delivered() -> bool:
        try:
            check_queue(server, number, messages)
        except ConnectionClosedByBroker as error:
            assert error.reply_code == INTERNAL_ERROR, error
            return False
        return True

    until("the queue delivers a message", has_delivered, 600)


def wait_until_open(server: Server) -> None:
    def is_running() -> bool:
        # Each request visits all queues.
        time.sleep(2)
        return bool(server.http("GET", "/admin/v2/meridian/amqp/public/default")["state"] == "running")

    until("all queues are open", is_running, 600)


def measure(server: Server, queues: int, messages: int) -> dict[str, float]:
    fill(server, queues, messages)
    figures = {
        "queues": queues,
        "messages in each": messages,
        "a new consumer's first message, s": seconds_of(lambda: check_queue(server, 0, messages)),
        "peak memory, MiB": status_mib(server.process.pid, "VmHWM"),
    }
    server.kill()
    restart_seconds = seconds_of(server.start) + seconds_of(lambda: wait_for_queue(server, queues - 1, messages))
    open_seconds = restart_seconds + seconds_of(lambda: wait_until_open(server))
    return figures | {
        "restart: first message of the last queue, s": restart_seconds,
        "restart: all queues are open, s": open_seconds,
        "restart: peak memory, MiB": status_mib(server.process.pid, "VmHWM"),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--queues", type=int, default=20_000)
    parser.add_argument("--messages", type=int, default=2_000, help="in each queue")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
        server = Server(data, "standalone", "--memory-limit", "1G")
        stack.callback(server.kill)
        figures = measure(server, options.queues, options.messages)
    goals = {name: "< 1,024" for name in figures if "peak" in name}
    report(options.directory / "many_queues.json", figures, goals)


if __name__ == "__main__":
    main()
