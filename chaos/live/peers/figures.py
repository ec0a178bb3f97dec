"""From legs to figures: medians, ratios, and what was the limit."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from statistics import median

from .plan import MESSAGE_BYTES
from .record import Leg

# A thread or a machine that is busy for this share of the time has nothing more to give.
SATURATED = 0.8
# Clients that take this share of a saturated machine are its limit: a server that cost nothing would gain a third at most.
CLIENTS_SHARE = 0.75
# Compilers of JVMs that keep this many cores busy are not done with warming up.
COLD_CORES = 0.2
COLD_NOTE = "† A JVM was still compiling: a longer warm-up may give a better figure."


def percentile(values: Sequence[int], percent: int) -> int:
    """By nearest rank."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def megabytes_per_second(leg: Leg) -> float:
    return leg.messages * MESSAGE_BYTES / 1e6 / leg.seconds


@dataclass(frozen=True)
class Figure:
    """A number that each leg of a row gives."""

    row: str
    title: str
    unit: str = "MB/s"
    of: Callable[[Leg], float] = megabytes_per_second

    def median(self, legs: Sequence[Leg]) -> float:
        return median(map(self.of, legs))

    def lead(self, ours: Sequence[Leg], theirs: Sequence[Leg]) -> float:
        """How many times better ours are: the ratio of the medians, above 1 for more throughput and for less latency."""
        ratio = self.median(ours) / self.median(theirs)
        return 1 / ratio if self.unit == "ms" else ratio


FIGURES = (
    Figure("publish", "Publish in batches"),
    Figure("publish-two", "Publish, two clients"),
    Figure("unbatched", "Publish unbatched"),
    Figure("read", "Read stored data"),
    Figure("tail", "Read the tail"),
    Figure("latency", "Send to receipt, p50", "ms", lambda leg: percentile(leg.receipt_us, 50) / 1000),
    Figure("latency", "Send to receipt, p99", "ms", lambda leg: percentile(leg.receipt_us, 99) / 1000),
    Figure("latency", "Send to consumer, p50", "ms", lambda leg: percentile(leg.delivery_us, 50) / 1000),
    Figure("latency", "Send to consumer, p99", "ms", lambda leg: percentile(leg.delivery_us, 99) / 1000),
)


def client_is_limit(legs: Sequence[Leg], cores: int) -> bool:
    thread = median(leg.busiest_client_thread_cpu / leg.seconds for leg in legs)
    machine = median(leg.machine_cpu / leg.seconds for leg in legs)
    clients = median(leg.client_cpu / leg.seconds for leg in legs)
    return thread >= SATURATED or (machine >= SATURATED * cores and clients >= CLIENTS_SHARE * machine)


def cold_mark(legs: Sequence[Leg]) -> str:
    return " †" if median(leg.compiler_cpu / leg.seconds for leg in legs) >= COLD_CORES else ""


def short(value: float) -> str:
    return f"{value:,.{0 if value >= 10 else 1 if value >= 1 else 2}f}"
