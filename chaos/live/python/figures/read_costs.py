"""What the kernel charges for each way of reading a log file: `read_costs.py DIR`. No server takes part.

Prints the medians of CPU seconds per GB, and of MB/s. Each pass starts and ends with an empty page cache.
"""

import mmap
import os
import random
import socket
import statistics
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

KIB, MIB = 1 << 10, 1 << 20
TOTAL_BYTES, FILE_BYTES, PARTITIONS, ROUNDS = 256 * MIB, 64 * MIB, 200, 5
# What the server replaces at the start of a record: its header, and a batch's offset.
HEADER_BYTES = 48

Pass = Callable[[int, socket.socket, memoryview], None]


def read_interleaved(file: int, _: socket.socket, buffer: memoryview) -> None:
    size = len(buffer)
    for start in range(0, TOTAL_BYTES, FILE_BYTES):
        for partition in random.sample(range(PARTITIONS), PARTITIONS):
            for offset in range(start + partition * size, start + FILE_BYTES, PARTITIONS * size):
                os.preadv(file, [buffer], offset)


def read_and_write(file: int, connection: socket.socket, buffer: memoryview) -> None:
    for offset in range(0, TOTAL_BYTES, len(buffer)):
        os.preadv(file, [buffer], offset)
        connection.sendall(buffer)


def send_file(file: int, connection: socket.socket, buffer: memoryview) -> None:
    for offset in range(0, TOTAL_BYTES, len(buffer)):
        connection.sendall(buffer[:HEADER_BYTES], socket.MSG_MORE)
        os.sendfile(connection.fileno(), file, offset + HEADER_BYTES, len(buffer) - HEADER_BYTES)


def discard(connection: socket.socket) -> None:
    buffer = bytearray(MIB)
    with connection:
        while connection.recv_into(buffer):
            pass


def measure(path: Path, run: Pass, flags: int, buffer: memoryview) -> tuple[float, float]:
    file = os.open(path, os.O_RDONLY | flags)
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as connection:
        threading.Thread(target=discard, args=[server.accept()[0]]).start()
        cpu, wall = time.thread_time(), time.monotonic()
        run(file, connection, buffer)
        rate = TOTAL_BYTES / 1e6 / (time.monotonic() - wall)
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    os.close(file)
    return (time.thread_time() - cpu) * 1e9 / TOTAL_BYTES, rate


def main() -> None:
    memory = mmap.mmap(-1, 4 * MIB, flags=mmap.MAP_PRIVATE)
    memory.madvise(mmap.MADV_HUGEPAGE)
    memory.write(os.urandom(MIB))
    buffer, path = memoryview(memory), Path(sys.argv[1], "log")
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_DIRECT), "wb", buffering=0) as file:
        for _ in range(TOTAL_BYTES // MIB):
            file.write(buffer[:MIB])
    rows: list[tuple[str, Pass, int, int]] = [
        ("interleaved reads through the page cache", read_interleaved, 0, 16),
        *(("interleaved direct reads", read_interleaved, os.O_DIRECT, size) for size in (16, 128, 1024)),
        ("direct read and socket write", read_and_write, os.O_DIRECT, 1024),
        *(("sendfile", send_file, 0, size) for size in (16, 128, 1024)),
    ]
    try:
        for name, run, flags, size in rows:
            rounds = [measure(path, run, flags, buffer[: size * KIB]) for _ in range(ROUNDS)]
            cpu, rate = map(statistics.median, zip(*rounds, strict=True))
            print(f"{name}, {size} KiB: {cpu:.2f} CPU s per GB, {rate:.0f} MB/s")
    finally:
        path.unlink()


if __name__ == "__main__":
    main()
