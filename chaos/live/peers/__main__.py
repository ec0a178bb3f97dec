"""The command line: `run` measures and reports, `report` makes table and chart of raw data again."""

import argparse
import sys
from collections.abc import Collection, Sequence
from pathlib import Path

from . import build, chart, rounds, table
from .failure import Failure
from .plan import CLIENTS, ROWS, Plan, parse_server
from .record import Record, load


def main(words: Sequence[str]) -> int:
    given = _parser().parse_args(words)
    try:
        record = _run(given) if given.command == "run" else load(given.raw)
        _check_left_out(given.not_in_chart, record.servers)
        text = table.markdown(record)
        given.out.mkdir(parents=True, exist_ok=True)
        (given.out / "table.md").write_text(text)
        (given.out / "chart.svg").write_text(chart.svg(record, given.not_in_chart))
    except (Failure, OSError, KeyboardInterrupt) as failure:
        print(f"peers: no figures: {str(failure) or 'interrupted'}", file=sys.stderr)
        return 1
    print(text, end="")
    return 0


def _run(given: argparse.Namespace) -> Record:
    servers = [parse_server(word) for word in given.servers]
    clients = [CLIENTS[name] for name in _chosen("--clients", given.clients.split(","), CLIENTS)]
    plan = Plan(servers, clients, _chosen("--rows", given.rows.split(","), ROWS), given.rounds, given.warm_up, given.scale)
    _check_left_out(given.not_in_chart, [server.name for server in servers])
    if not 0 < given.patience <= 3600:
        raise Failure(f"--patience is {given.patience}: give more than 0 and at most 3600 seconds")
    raw = given.out / "raw.json"
    if raw.exists():
        raise Failure(f"{raw} holds an earlier run: give another folder")
    given.out.mkdir(parents=True, exist_ok=True)
    needed = [client.name for client in clients if any(server.speaks(client) for server in servers)]
    record = rounds.run(plan, {name: build.command(name, given.build) for name in needed}, given.patience)
    raw.write_text(record.json())
    return record


def _chosen(flag: str, names: Sequence[str], known: Collection[str]) -> list[str]:
    for name in names:
        if name not in known:
            raise Failure(f"{flag} names `{name}`: choose from {', '.join(known)}")
    return [name for name in known if name in names]


def _check_left_out(names: Sequence[str], servers: Sequence[str]) -> None:
    if len(_chosen("--not-in-chart", names, servers)) == len(servers):
        raise Failure("--not-in-chart names every server: leave one in")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="peers", description="Measures running servers side by side: docs/internals/comparing.md."
    )
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", help="measure, and write raw.json, table.md and chart.svg")
    report = commands.add_parser("report", help="write table.md and chart.svg from raw data")
    for command in (run, report):
        command.add_argument("out", type=Path, help="the folder for the results")
        command.add_argument("--not-in-chart", action="append", default=[], metavar="NAME", help="a server for the table only")
    report.add_argument("raw", type=Path, help="raw.json or raw.json.gz")
    run.add_argument("servers", nargs="+", metavar="NAME=URL[,PID…]", help="the first is compared with the others")
    run.add_argument("--rows", default=",".join(ROWS), help="default: %(default)s")
    run.add_argument("--clients", default=",".join(CLIENTS), help="default: those of %(default)s that have a server")
    run.add_argument("--rounds", type=int, default=6, help="rounds that count (%(default)s)")
    run.add_argument("--warm-up", type=int, default=3, help="rounds before them (%(default)s)")
    run.add_argument("--scale", type=float, default=1, help="multiplies the messages of every leg (%(default)s)")
    run.add_argument("--patience", type=float, default=60, help="seconds that one step may take (%(default)s)")
    run.add_argument("--build", type=Path, default=build.HERE.parents[2] / "target" / "peers", help="the folder for the drivers")
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
