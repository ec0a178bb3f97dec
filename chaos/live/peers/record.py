"""The raw data of a whole run, and its JSON."""

import gzip
import json
from dataclasses import asdict, dataclass
from pathlib import Path

from .failure import Failure
from .plan import ROUNDS_MIN


@dataclass(frozen=True)
class Leg:
    """One row with one client against one server, once. Rounds below 0 are the warm-up; CPU times are seconds."""

    round: int
    row: str
    client: str
    server: str
    messages: int
    seconds: float
    client_cpu: float
    busiest_client_thread_cpu: float
    server_cpu: float | None
    machine_cpu: float
    compiler_cpu: float
    receipt_us: list[int]
    delivery_us: list[int]


@dataclass(frozen=True)
class Record:
    """Holds every round of every row, client and server that it names."""

    began: str
    cores: int
    rounds: int
    servers: list[str]
    client_versions: dict[str, str]
    legs: list[Leg]

    def __post_init__(self) -> None:
        if self.rounds < ROUNDS_MIN or not self.legs:
            raise Failure(f"the raw data holds fewer than {ROUNDS_MIN} rounds: measure again")
        for row, client, server in {(leg.row, leg.client, leg.server) for leg in self.legs}:
            if [leg.round for leg in self.counted(row, client, server)] != list(range(self.rounds)):
                raise Failure(f"the raw data lacks rounds of {row} with {client} against {server}: measure again")

    def counted(self, row: str, client: str, server: str) -> list[Leg]:
        return [leg for leg in self.legs if leg.round >= 0 and (leg.row, leg.client, leg.server) == (row, client, server)]

    def json(self) -> str:
        return json.dumps(asdict(self), separators=(",", ":")) + "\n"


def load(path: Path) -> Record:
    try:
        stored = path.read_bytes()
        fields = json.loads(gzip.decompress(stored) if path.suffix == ".gz" else stored)
        return Record(**{**fields, "legs": [Leg(**leg) for leg in fields["legs"]]})
    except (OSError, EOFError, ValueError, KeyError, TypeError) as error:
        raise Failure(f"cannot read {path} ({error}): give the raw.json of a run") from error
