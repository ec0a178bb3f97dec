"""The state of each route, and the table that shows them."""

import tomllib
from collections import Counter
from dataclasses import dataclass
from itertools import groupby

from .answers import REASON, Answer, differences, key_of

SAME, DIFFERS, REFUSED, ABSENT = STATES = ("as Pulsar", "differs", "refused", "absent")
# So many differences of a route are spelled out.
SHOWN = 3
# Each with the beginnings of its paths; the first that fits counts.
GROUPS = {
    "Tenants and namespaces": ("/admin/v2/tenants", "/admin/v2/namespaces", "NAMESPACE"),
    "Topics and schemas": ("TOPIC", "/admin/v2/persistent", "/admin/v2/non-persistent", "/admin/v2/schemas", "/lookup"),
    "Clusters, brokers and resources": ("/admin/v2/clusters", "/admin/v2/broker", "/admin/v2/bookies", "/admin/v2/resource"),
    "Transactions": ("/admin/v3/transactions",),
    "Functions, sinks, sources, packages and their workers": ("/admin/v3", "/admin/v2/worker"),
    "Scalable topics": ("/admin/v2/scalable", "/admin/v2/segments"),
    "Proxy and migration of metadata": ("/proxy-stats", "/admin/v2/metadata"),
}


@dataclass(frozen=True)
class Row:
    route: str
    state: str
    found: list[str]


def rows_of(ours: list[Answer], theirs: list[Answer], failed_calls: set[str]) -> list[Row]:
    pulsar = {key_of(answer): answer for answer in theirs}
    routes = groupby(sorted(ours, key=key_of), lambda answer: answer.route)
    rows = [judge(route, [(one, pulsar.get(key_of(one))) for one in answers], failed_calls) for route, answers in routes]
    unreached = {answer.route for answer in theirs} - {row.route for row in rows}
    rows += [Row(route, DIFFERS, ["not reached"]) for route in unreached]
    return sorted(rows, key=lambda row: row.route.split()[::-1])


def judge(route: str, pairs: list[tuple[Answer, Answer | None]], failed_calls: set[str]) -> Row:
    found = {"an error without a reason" for ours, _ in pairs if ours.status >= 400 and ours.body != REASON}
    if not found and all(ours.status == 501 and theirs is None for ours, theirs in pairs):
        return Row(route, ABSENT, [])
    for ours, theirs in pairs:
        found.update(differences(ours, theirs) if theirs else [f"{ours.status}, not asked of Pulsar"])
        if ours.call in failed_calls:
            found.add("a wrong result")
    if any(theirs and theirs.status < 400 <= ours.status for ours, theirs in pairs):
        return Row(route, REFUSED, sorted(found))
    return Row(route, DIFFERS if found else SAME, sorted(found))


@dataclass(frozen=True)
class Reason:
    """An entry of `reasons.toml`, which says what the fields mean."""

    routes: list[str]
    why: str
    unseen: str = ""
    fewer: str = ""


def reasons_of(text: str) -> dict[str, Reason]:
    return {route: Reason(**entry) for entry in tomllib.loads(text)["reason"] for route in entry["routes"]}


def amended(row: Row, reason: Reason | None) -> Row:
    if reason and reason.unseen:
        return Row(row.route, DIFFERS if row.state == SAME else row.state, [reason.unseen, *row.found])
    if reason and reason.fewer:
        found = {f"fewer {reason.fewer}" if one.startswith("no `") else one for one in row.found}
        return Row(row.route, row.state, sorted(found, reverse=True))
    return row


def complaints(rows: list[Row], reasons: dict[str, Reason]) -> list[str]:
    """Each difference needs a reason, and each reason a difference."""
    unlike = {row.route: row.found for row in rows if row.found}
    unexplained = [f"{route} has no reason for: {'; '.join(found)}" for route, found in unlike.items() if route not in reasons]
    return unexplained + [f"{route} has a reason and no difference" for route in reasons if route not in unlike]


def group_of(row: Row) -> str:
    return next(group for group, beginnings in GROUPS.items() if row.route.split()[1].startswith(beginnings))


def counts(rows: list[Row]) -> list[str]:
    lines = [f"| | routes | {' | '.join(STATES)} |", "|---|" + "--:|" * (1 + len(STATES))]
    for group in (*GROUPS, "All"):
        states = Counter(row.state for row in rows if group in (group_of(row), "All"))
        lines.append(f"| {group} | {states.total()} | {' | '.join(str(states[state]) for state in STATES)} |")
    return lines


def render(rows: list[Row], reasons: dict[str, Reason]) -> str:
    lines = ["", "## Counts", "", *counts(rows)]
    for group in GROUPS:
        lines += ["", f"## {group}", "", "| method | path | state | what differs | why |", "|---|---|---|---|---|"]
        for row in (row for row in rows if group_of(row) == group):
            method, path = row.route.split()
            found = "; ".join(row.found[:SHOWN]) + (f"; {len(row.found) - SHOWN} more" if len(row.found) > SHOWN else "")
            why = reasons[row.route].why if row.route in reasons else ""
            lines.append(f"| {method} | `{path}` | {row.state} | {found} | {why} |")
    return "\n".join(lines) + "\n"
