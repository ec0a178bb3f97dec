"""Runs a plan from the warm-up to the last round."""

import os
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing

from . import cpu
from .driver import Driver
from .failure import Failure
from .legs import Turn
from .plan import Plan
from .record import Leg, Record


def run(plan: Plan, commands: Mapping[str, Sequence[str]], patience: float) -> Record:
    """`commands` start the drivers, by the name of their client. Tells of its progress, and no figure."""
    began, clock = time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime()), time.monotonic()
    pids = [pid for server in plan.servers for pid in server.pids]
    cpu.of_processes(pids)
    legs: list[Leg] = []
    with ExitStack() as stack:
        drivers = {name: [stack.enter_context(closing(Driver(commands[name], patience))) for _ in range(2)] for name in commands}
        versions = {name: " ".join(pair[0].ask("version")) for name, pair in drivers.items()}
        pids += [driver.pid for pair in drivers.values() for driver in pair]
        for number in range(-plan.warm_up, plan.rounds):
            title = f"round {number + 1} of {plan.rounds}" if number >= 0 else f"warm-up {plan.warm_up + number + 1}"
            print(f"{time.monotonic() - clock:4.0f} s  {title}", file=sys.stderr, flush=True)
            for client, server in plan.turns(number):
                first, second = drivers[client.name]
                turn = Turn(number, client, server, first, second, plan.scale, pids if number >= 0 else ())
                try:
                    if number == -plan.warm_up < 0:
                        turn.drill()
                    legs += turn.run(plan.rows)
                except Failure as failure:
                    raise Failure(f"{server.name} with the client {client.name}, {title}: {failure}") from failure
    return Record(began, len(os.sched_getaffinity(0)), plan.rounds, [server.name for server in plan.servers], versions, legs)
