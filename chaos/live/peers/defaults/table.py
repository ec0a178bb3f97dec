"""Trials as Markdown."""

from collections import defaultdict
from collections.abc import Sequence
from statistics import median

from ..figures import CLIENTS_SHARE, COLD_CORES, COLD_NOTE, SATURATED, short
from ..table import table_lines
from .trials import Trial

COLUMNS = (
    *("Row", "Tool", "Server", "Rounds", "MB/s", "÷ Kafka", "Server CPU, s/GB", "÷ Kafka", "Client CPU, s/GB"),
    *("Busy cores: client / machine", "Client is the limit"),
)


def render(trials: Sequence[Trial], cores: int) -> str:
    groups = defaultdict(list)
    for trial in trials:
        if trial.round >= 0:
            groups[trial.row, trial.tool, trial.variant].append(trial)
    rows = ([*key, *_cells(groups[key], groups.get((*key[:2], "kafka"), []), cores)] for key in sorted(groups))
    return "\n".join([*table_lines(COLUMNS, rows), "", f"Medians and ranges, on {cores} cores. {COLD_NOTE}", ""])


def _rate(trial: Trial) -> float:
    return trial.mb_per_s


def _server_cost(trial: Trial) -> float:
    return trial.usage.server * 1e9 / trial.payload_bytes


def _spread(values: Sequence[float]) -> str:
    return f"{short(median(values))} ({short(min(values))} to {short(max(values))})"


def _cells(trials: Sequence[Trial], kafka: Sequence[Trial], cores: int) -> list[str]:
    client, thread, machine, compiler = (
        median(getattr(trial.usage, name) / trial.usage.wall for trial in trials)
        for name in ("client", "busiest_client_thread", "machine", "server_compiler")
    )
    cells, mark = [str(len(trials))], " †" if compiler >= COLD_CORES else ""
    for figure in (_rate, _server_cost):
        values = [figure(trial) for trial in trials]
        cells += [_spread(values) + mark, f"{median(values) / median(map(figure, kafka)):.2f}" if kafka else ""]
    is_limit = thread >= SATURATED or (machine >= SATURATED * cores and client >= CLIENTS_SHARE * machine)
    client_cost = _spread([trial.usage.client * 1e9 / trial.payload_bytes for trial in trials])
    return [*cells, client_cost, f"{client:.1f} / {machine:.1f}", "yes" if is_limit else "no"]
