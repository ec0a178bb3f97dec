"""What Grafana's dashboards for Pulsar read, and which of their panels a Prometheus has data for."""

import json
import re
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

_PLAIN = """topics_count subscriptions_count producers_count consumers_count rate_in rate_out throughput_in throughput_out
    msg_backlog storage_size storage_backlog_size storage_backlog_quota_limit storage_offloaded_size storage_write_rate
    storage_read_rate storage_read_latency_count in_messages_total in_bytes_total out_messages_total out_bytes_total
    consumer_msg_rate_redeliver broker_publish_latency version_info"""
_ENDS = {
    "": _PLAIN,
    "storage_write_latency_": "le_0_5 le_1 le_5 le_10 le_20 le_50 le_100 le_200 le_1000 overflow count",
    "entry_size_": "le_128 le_512 le_1_kb le_2_kb le_4_kb le_16_kb le_100_kb le_1_mb overflow",
    "subscription_": "back_log delayed msg_rate_out msg_rate_redeliver msg_throughput_out unacked_messages",
    "replication_": "rate_in rate_out throughput_in throughput_out backlog",
    "ml_cache_": "used_size evictions hits_rate hits_throughput misses_rate misses_throughput",
}
CORE = [f"pulsar_{start}{end}" for start, ends in _ENDS.items() for end in ends.split()]
VARIABLE = re.compile(r"\$\{?(\w+)\}?")


def panels(part: Any) -> Iterator[tuple[str, list[str]]]:
    """Title and queries of each panel in a part of a dashboard."""
    for panel in part.get("panels", []) + part.get("rows", []):
        queries = [target["expr"] for target in panel.get("targets", []) if target.get("expr") and not target.get("hide")]
        if queries:
            yield panel.get("title", ""), queries
        yield from panels(panel)


def choices(board: Any) -> dict[str, str]:
    """The series from which each variable of a dashboard offers its values."""
    found = {}
    for variable in board.get("templating", {}).get("list", []):
        if variable["type"] == "query":
            query = variable["query"] if isinstance(variable["query"], str) else variable["query"]["query"]
            found[variable["name"]] = re.sub(r"^label_values\((.*),\s*\w+\)$", r"\1", query)
    return found


def group_of(queries: list[str]) -> str:
    names = set(re.findall(r"\bpulsar_\w+", " ".join(queries)))
    if names & set(CORE):
        return "core"
    return "load balancing" if any(name.startswith("pulsar_lb_") for name in names) else "other"


def unanswered(board: Any, queries: list[str], chosen: dict[str, str], has_data: Callable[[str], bool]) -> list[str]:
    """The queries of a panel that give nothing, and those of its variables that leave nothing to choose."""
    offers = choices(board)
    if "tenant" in offers:
        tenant, namespace = chosen["namespace"].split("/")
        chosen = {**chosen, "tenant": tenant, "namespace": namespace}
    needed = queries + [offers[name] for name in offers.keys() & VARIABLE.findall(" ".join(queries))]
    filled = (VARIABLE.sub(lambda name: chosen.get(name[1], "1m" if "interval" in name[1] else ".*"), one) for one in needed)
    return [query for query in filled if not has_data(query)]


def report(folder: Path, chosen: dict[str, str], has_data: Callable[[str], bool]) -> None:
    """Prints how many panels have data for all their queries, with these values of variables, and names empty ones."""
    seen: Counter[str] = Counter()
    full: Counter[str] = Counter()
    for file in sorted(folder.glob("*.json")):
        board = json.loads(file.read_bytes())
        for title, queries in panels(board):
            group, empty = group_of(queries), unanswered(board, queries, chosen, has_data)
            seen[group] += 1
            full[group] += not empty
            if empty and group != "other":
                print(f"no data ({group}): {file.name}, {title}: {empty}")
    assert seen, f"{folder} holds no dashboard as a *.json file"
    print(f"{folder}: " + ", ".join(f"{group} {full[group]} of {seen[group]}" for group in sorted(seen)))
