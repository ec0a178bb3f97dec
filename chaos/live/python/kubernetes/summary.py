"""The table of pauses at the end of a run, and their goal."""

from pathlib import Path

from speed_goals import speed_goal

from kubernetes.clients import PROTOCOLS, Result

PAUSE_GOAL_S = 5


def summarize(results: list[Result], folder: Path) -> None:
    columns = [(protocol, role) for protocol in PROTOCOLS for role in ("publisher", "consumer")]
    rows = [["Step", "Duration (s)", *map(" ".join, columns)], ["---"] * (2 + len(columns))]
    for result in results:
        row = [result.step, f"{result.seconds:.0f}"]
        for protocol, role in columns:
            own = [pause for client, pause in result.pauses.items() if client.startswith(protocol) and client.endswith(role)]
            row.append(f"{max(own):.1f}")
        rows.append(row)
    table = "The longest pause of each client, in seconds:\n\n" + "".join(f"| {' | '.join(row)} |\n" for row in rows)
    (folder / "report.md").write_text(table)
    print(table, flush=True)

    slow = [result.step for result in results if not result.has_failover and max(result.pauses.values()) > PAUSE_GOAL_S]
    speed_goal(not slow, f"a client paused for more than {PAUSE_GOAL_S} s in: {'; '.join(slow)}")
