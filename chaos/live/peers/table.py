"""A record as Markdown."""

from collections.abc import Iterator, Sequence
from statistics import median

from .figures import COLD_NOTE, FIGURES, Figure, client_is_limit, cold_mark, short
from .plan import CLIENTS, ROWS
from .record import Leg, Record


def markdown(record: Record) -> str:
    versions = ", ".join(f"{CLIENTS[name].title} {version}" for name, version in record.client_versions.items())
    lines = [
        f"{record.began}, {record.cores} cores, messages of 1 KiB. Clients: {versions}.",
        f"Median (least to most) of {record.rounds} rounds; in bold, how many times better {record.servers[0]} is.",
        COLD_NOTE,
        "",
        *table_lines(["what", "client", *record.servers], _figures(record)),
        "",
        "CPU seconds per million messages, and the cores that were busy:",
        "",
        *table_lines(
            ["row", "client", "server", "server CPU", "client CPU", "busiest client thread", "machine", "client is the limit"],
            _costs(record),
        ),
    ]
    return "\n".join(lines) + "\n"


def table_lines(heads: Sequence[str], rows: Iterator[list[str]]) -> list[str]:
    return [f"| {' | '.join(cells)} |" for cells in (heads, ["---"] * len(heads), *rows)]


def _figures(record: Record) -> Iterator[list[str]]:
    for figure in FIGURES:
        for client in record.client_versions:
            ours, *others = (record.counted(figure.row, client, server) for server in record.servers)
            if ours or any(others):
                cells = [_cell(figure, ours, []), *(_cell(figure, theirs, ours) for theirs in others)]
                yield [f"{figure.title}, {figure.unit}", CLIENTS[client].title, *cells]


def _cell(figure: Figure, legs: Sequence[Leg], ours: Sequence[Leg]) -> str:
    if not legs:
        return ""
    values = [figure.of(leg) for leg in legs]
    text = f"{short(figure.median(legs))} ({short(min(values))} to {short(max(values))}){cold_mark(legs)}"
    return f"{text} **{figure.lead(ours, legs):.2f}**" if ours else text


def _costs(record: Record) -> Iterator[list[str]]:
    for row in ROWS:
        for client in record.client_versions:
            for server in record.servers:
                if legs := record.counted(row, client, server):
                    yield [row, CLIENTS[client].title, server, *_cost(legs, record.cores)]


def _cost(legs: Sequence[Leg], cores: int) -> list[str]:
    server = [1e6 * leg.server_cpu / leg.messages for leg in legs if leg.server_cpu is not None]
    return [
        short(median(server)) if server else "no pid",
        short(median(1e6 * leg.client_cpu / leg.messages for leg in legs)),
        short(median(leg.busiest_client_thread_cpu / leg.seconds for leg in legs)),
        short(median(leg.machine_cpu / leg.seconds for leg in legs)),
        "yes" if client_is_limit(legs, cores) else "",
    ]
