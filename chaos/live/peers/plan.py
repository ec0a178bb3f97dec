"""What is measured: servers, clients, rows, how many messages, and in which order."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from .failure import Failure

MESSAGE_BYTES = 1024
# Messages per second of the row `latency`, which lasts one second.
PACE = 500
ROUNDS_MIN = 5
ROWS = ("publish", "read", "publish-two", "tail", "unbatched", "latency")


@dataclass(frozen=True)
class Client:
    """A client library, and how many messages keep it busy for about half a second on two cores."""

    name: str
    title: str
    scheme: str
    batched: int
    unbatched: int
    drill: int = 25_000

    def count(self, row: str, scale: float) -> int:
        """Messages of one leg: even, so that two publishers share them."""
        whole = {"latency": PACE, "unbatched": self.unbatched, "drill": self.drill}.get(row, self.batched)
        return 2 * max(1, round(whole * scale / 2))


CLIENTS = {
    client.name: client
    for client in (
        Client("python", "Python", "pulsar", 50_000, 15_000),
        Client("java", "Java", "pulsar", 160_000, 30_000),
        Client("go", "Go", "pulsar", 100_000, 25_000),
        Client("kafka", "Kafka's own (Java)", "kafka", 120_000, 1_000),
        Client("nats", "NATS's own (Go)", "nats", 20_000, 2_000, drill=1_000),
    )
}


@dataclass(frozen=True)
class Server:
    """A server that the user has started; its CPU time is that of `pids`."""

    name: str
    url: str
    pids: tuple[int, ...] = ()

    def speaks(self, client: Client) -> bool:
        return self.url.startswith(f"{client.scheme}://")


def parse_server(word: str) -> Server:
    schemes = sorted({client.scheme for client in CLIENTS.values()})
    options = r"(?:/(?:no-fsync|default-producer))*"
    found = re.fullmatch(rf"([^=|]+)=((?:{'|'.join(schemes)})://[^\s,/@]+:\d+{options})((?:,[1-9]\d{{0,6}})*)", word)
    if not found:
        raise Failure(f"`{word}` is no server: write NAME=SCHEME://HOST:PORT[,PID…], with SCHEME one of {', '.join(schemes)}")
    return Server(found[1], found[2], tuple(int(pid) for pid in found[3].split(",")[1:]))


@dataclass(frozen=True)
class Plan:
    """One run. The first server is the one that is compared with the others."""

    servers: Sequence[Server]
    clients: Sequence[Client]
    rows: Sequence[str]
    rounds: int
    warm_up: int
    scale: float

    def __post_init__(self) -> None:
        if self.rounds < ROUNDS_MIN:
            raise Failure(f"--rounds is {self.rounds}: a median needs at least {ROUNDS_MIN}")
        if self.warm_up < 0:
            raise Failure(f"--warm-up is {self.warm_up}: give 0 or more rounds")
        if not 0 < self.scale <= 1000:
            raise Failure(f"--scale is {self.scale}: give more than 0 and at most 1000")
        names = [server.name for server in self.servers]
        for server in self.servers:
            if names.count(server.name) > 1:
                raise Failure(f"two servers are called {server.name}: give each a name of its own")
            if not any(server.speaks(client) for client in self.clients):
                raise Failure(f"none of the chosen clients speaks to {server.name} at {server.url}: add one to --clients")

    def turns(self, number: int) -> list[tuple[Client, Server]]:
        """One round: each client meets its servers one right after the other, and another server begins each round."""
        turns = []
        for client in self.clients:
            servers = [server for server in self.servers if server.speaks(client)]
            turns += [(client, servers[(number + place) % len(servers)]) for place in range(len(servers))]
        return turns
