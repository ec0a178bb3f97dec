"""The driver of Apache Pulsar's Python client; `driver.py` describes the commands."""

import os
import queue
import struct
import sys
import time
from functools import cache, partial

import pulsar

MESSAGE_BYTES = 1024
WINDOW = 10_000
ACK_EVERY = 1000
HEAD = struct.Struct(">qq")
BODY = os.urandom(MESSAGE_BYTES - HEAD.size)


def now_us() -> int:
    return time.time_ns() // 1000


@cache
def client(url: str) -> pulsar.Client:
    return pulsar.Client(url, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))


def reader(url: str, topic: str, window: int) -> pulsar.Consumer:
    return client(url).subscribe(topic, "peers", receiver_queue_size=window)


def writer(url: str, topic: str, batching: str) -> pulsar.Producer:
    return client(url).create_producer(
        topic,
        batching_enabled=batching == "batched",
        max_pending_messages=WINDOW,
        block_if_queue_full=True,
        send_timeout_millis=0,
    )


def write(producer: pulsar.Producer, count: int) -> list[int]:
    """Without callbacks: each would take the interpreter's lock from this thread. Receipts come in order, so the last counts."""
    send, pack = producer.send_async, HEAD.pack
    for number in range(count):
        send(pack(number, 0) + BODY, None)
    producer.flush()
    return [producer.last_sequence_id() + 1]


def write_paced(producer: pulsar.Producer, count: int, pace: int) -> list[int]:
    receipts: queue.SimpleQueue[tuple[pulsar.Result, int]] = queue.SimpleQueue()

    def note(sent: int, result: pulsar.Result, _id: object) -> None:
        receipts.put((result, now_us() - sent))

    began = time.monotonic()
    for number in range(count):
        time.sleep(max(0, began + number / pace - time.monotonic()))
        sent = now_us()
        producer.send_async(HEAD.pack(number, sent) + BODY, partial(note, sent))
    latencies = []
    for number in range(count):
        result, latency = receipts.get()
        if result != pulsar.Result.Ok:
            raise ValueError(f"message {number} was refused: {result}")
        latencies.append(latency)
    return [len(latencies), *latencies]


def read(consumer: pulsar.Consumer, count: int, pace: int) -> list[int]:
    latencies = []
    for due in range(count):
        # With a time limit the library takes from its queue directly; without one it makes a future for each message.
        message = consumer.receive(3_600_000)
        data = message.data()
        number, sent = HEAD.unpack_from(data)
        if number != due or len(data) != MESSAGE_BYTES:
            raise ValueError(f"message {number} of {len(data)} bytes came where {due} was due")
        if pace:
            latencies.append(now_us() - sent)
        if (due + 1) % ACK_EVERY == 0 or due + 1 == count:
            consumer.acknowledge_cumulative(message)
    return [count, *latencies]


def serve() -> None:
    opened: dict[str, pulsar.Producer | pulsar.Consumer] = {}
    for line in sys.stdin:
        answer: list[int] | list[str] = []
        match line.split():
            case ["version"]:
                answer = [pulsar.__version__]
            case ["create", url, topic]:
                reader(url, topic, 1).close()
            case ["drop", url, topic]:
                reader(url, topic, 1).unsubscribe()
            case ["writer", url, topic, batching]:
                opened["writer"] = writer(url, topic, batching)
            case ["reader", url, topic]:
                opened["reader"] = reader(url, topic, WINDOW)
            case ["write", count, "0"]:
                answer = write(opened["writer"], int(count))
            case ["write", count, pace]:
                answer = write_paced(opened["writer"], int(count), int(pace))
            case ["read", count, pace]:
                answer = read(opened["reader"], int(count), int(pace))
            case ["close"]:
                while opened:
                    opened.popitem()[1].close()
            case _:
                raise ValueError(f"no such command: {line}")
        print("ok", *answer, flush=True)


if __name__ == "__main__":
    try:
        serve()
    except (pulsar.PulsarException, ValueError) as error:
        print(error, flush=True)
        # The library's threads can hold up the interpreter's exit.
        os._exit(1)
