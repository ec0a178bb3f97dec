"""Clients that stay connected through the drill, and the check of what they have published and received.

Each client is a process with the arguments `URL TOPIC`, one producer and one Shared consumer, which it never recreates. It
publishes each line of its standard input, acknowledges every message, and prints:

    receipt NUMBER     the broker has stored the message
    received NUMBER    the consumer has got the message
    error TEXT         a call has failed
"""

import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from geo.kinds import NAMESPACE, TOPICS
from java_client import CLASSES, FAST_START
from region import until

PUBLISH_INTERVAL_S = 0.01
TIMEOUT_S = 60
PYTHON, GO = Path(__file__).with_name("numbers_client.py"), CLASSES.with_name("go-numbers")
# For each language, the file that must exist and the command.
PROGRAMS = {
    "python": (PYTHON, [sys.executable, str(PYTHON)]),
    "java": (CLASSES / "Numbers.class", ["java", *FAST_START, "-cp", f"{CLASSES}:{CLASSES}/*", "Numbers"]),
    "go": (GO, [str(GO)]),
}


class Client:
    def __init__(self, folder: str, language: str, url: str) -> None:
        self.language, self.topic = language, f"numbers-{language}"
        self.lock = threading.Lock()
        # The numbers below `sent` are published, and those below `checked` have passed a check.
        self.sent = self.checked = 0
        self.receipts: set[int] = set()
        self.received: Counter[int] = Counter()
        self.errors: list[str] = []
        command = [*PROGRAMS[language][1], url, f"persistent://{NAMESPACE}/{self.topic}"]
        with Path(folder, f"{self.topic}.log").open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        threading.Thread(target=self.read_reports, daemon=True).start()

    def read_reports(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            with self.lock:
                match line.split():
                    case ["receipt", number]:
                        self.receipts.add(int(number))
                    case ["received", number]:
                        self.received[int(number)] += 1
                    case _:
                        self.errors.append(line)
        self.errors.append(f"exited with code {self.process.wait()}")

    def publish(self) -> None:
        print(self.sent, file=self.process.stdin, flush=True)
        self.sent += 1

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        def holds() -> bool:
            assert not self.errors, f"the {self.language} client failed: {self.errors[:5]}"
            return condition()

        until(f"the {self.language} client {what}", holds, TIMEOUT_S)

    def await_number(self, number: int) -> None:
        self.wait(f"publishes and receives {number}", lambda: number in self.receipts and number in self.received)

    def subscription(self, site: Any) -> Any:
        return site.http("GET", f"{TOPICS}/{self.topic}/stats")["subscriptions"]["app"]

    def await_drained(self, primary: Any) -> None:
        self.wait("has every receipt", lambda: len(self.receipts) == self.sent)
        try:
            self.wait("receives every message with a receipt", lambda: len(self.received) == self.sent)
        except SystemExit as error:
            raise AssertionError(f"{error}; missing: {[n for n in range(self.sent) if n not in self.received]}") from None
        self.wait(f"is served by {primary.name}", lambda: len(self.subscription(primary)["consumers"]) == 1)
        self.wait("has acknowledged everything", lambda: self.subscription(primary)["msgBacklog"] == 0)

    def check(self, may_repeat: bool) -> str:
        """Only a message that was published since the last check may repeat: earlier acknowledgements had been replicated."""
        with self.lock:
            assert sorted(self.received) == list(range(self.sent)), self.language
            repeated = sorted(number for number, times in self.received.items() if times > 1)
            self.received = Counter(range(self.sent))
        forbidden = [number for number in repeated if not may_repeat or number < self.checked]
        assert not forbidden, f"the {self.language} client got {forbidden} again; the last check was at {self.checked}"
        count, self.checked = self.sent - self.checked, self.sent
        return f"{self.language} {count} messages, {len(repeated)} repeated"


class ConnectedClients:
    def __init__(self, folder: str, url: str, languages: Sequence[str]) -> None:
        self.clients = []
        for language in languages:
            if PROGRAMS[language][0].exists():
                self.clients.append(Client(folder, language, url))
            else:
                print(f"NOT RUN: the {language} client is not built", flush=True)
        for client in self.clients:
            client.publish()
            client.await_number(0)

    @contextmanager
    def publishing(self) -> Iterator[None]:
        """Messages flow from before the block until after it."""
        stopping = threading.Event()

        def publish() -> None:
            while not stopping.is_set():
                for client in self.clients:
                    client.publish()
                time.sleep(PUBLISH_INTERVAL_S)

        thread = threading.Thread(target=publish, daemon=True)
        thread.start()
        try:
            self.await_flow()
            yield
            self.await_flow()
        finally:
            stopping.set()
            thread.join()

    def await_flow(self) -> None:
        for client, number in [(client, client.sent + 10) for client in self.clients]:
            client.await_number(number)

    def await_drained(self, primary: Any) -> None:
        for client in self.clients:
            client.await_drained(primary)

    def check(self, primary: Any, event: str, may_repeat: bool = False) -> None:
        """Call it when the primary has all messages of the other regions."""
        self.await_drained(primary)
        print(f"{event}: {'; '.join(client.check(may_repeat) for client in self.clients)}", flush=True)

    def close(self) -> None:
        for client in self.clients:
            client.process.kill()
