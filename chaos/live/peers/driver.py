"""A driver: a process that holds one client library and does what lines on its standard input say.

It lives for the whole run and serves every server, so that all meet the same compiled code. It answers a command with a line
that begins with `ok`; on any error it says why and exits.

| command | what it does | after `ok` |
|---|---|---|
| `version` | | the library's version |
| `create URL TOPIC`, `drop URL TOPIC` | begins and ends keeping the topic's messages for one reader | |
| `writer URL TOPIC batched`, `… single`, `… prompt` | opens the producer; `prompt` is for the least latency | |
| `reader URL TOPIC` | opens the consumer | |
| `write COUNT PACE` | publishes and awaits all receipts | how many; with a PACE above 0, microseconds for each |
| `read COUNT PACE` | receives, checks size and order, acknowledges | likewise |
| `close` | closes producer and consumer | |

A message begins with its number and, if paced, the microseconds since 1970 at its send: 8 bytes each, big-endian.
Topics named `peers-drill-…` only warm up and need no syncs.
"""

import queue
import subprocess
import threading
import time
from collections import deque
from collections.abc import Sequence
from contextlib import suppress

from .failure import Failure

LAST_LINES = 8


class Driver:
    """`patience` is the seconds that one answer may take."""

    def __init__(self, command: Sequence[str], patience: float) -> None:
        pipe = subprocess.PIPE
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True, errors="replace")
        self.pid = self._process.pid
        self.answered_at = 0.0
        self._patience = patience
        self._asked: deque[str] = deque()
        self._said: deque[str] = deque(maxlen=LAST_LINES)
        self._answers: queue.SimpleQueue[list[str] | None] = queue.SimpleQueue()
        threading.Thread(target=self._listen, daemon=True).start()

    def ask(self, command: str) -> list[str]:
        self.tell(command)
        return self.answer()

    def tell(self, command: str) -> None:
        assert self._process.stdin
        self._asked.append(command)
        # That it has ended, and why, is for `answer` to say.
        with suppress(BrokenPipeError):
            print(command, file=self._process.stdin, flush=True)

    def answer(self) -> list[str]:
        """The words after `ok`, for the oldest open command."""
        command = self._asked.popleft()
        try:
            words = self._answers.get(timeout=self._patience)
        except queue.Empty:
            raise self._failure(f"`{command}` got no answer within {self._patience:g} s (--patience)") from None
        if words is None:
            raise self._failure(f"the client ended with {self._process.wait()} at `{command}`")
        return words

    def close(self) -> None:
        assert self._process.stdin
        self._process.kill()
        self._process.wait()
        with suppress(BrokenPipeError):
            self._process.stdin.close()

    def _failure(self, what: str) -> Failure:
        return Failure("\n  ".join([what, *self._said]))

    def _listen(self) -> None:
        assert self._process.stdout
        with self._process.stdout as lines:
            for line in lines:
                words = line.split()
                if words[:1] == ["ok"]:
                    self.answered_at = time.monotonic()
                    self._answers.put(words[1:])
                else:
                    self._said.append(line.rstrip())
        self._answers.put(None)
