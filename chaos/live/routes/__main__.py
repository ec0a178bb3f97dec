"""Tours a broker of a cluster named `standalone` with the Java admin client, and in the end asks it to shut down.

check   the broker is Meridian: fails unless every result is right and docs/reference/admin-routes.md is true
write   the same, and writes that page anew
record  the broker is Apache Pulsar: keeps its answers for the comparison
"""

import argparse
import difflib
import sys
from pathlib import Path

from . import answers, table
from .tour import Tour, walk

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
RECORDED = HERE / "pulsar-4.2.4.jsonl"
PAGE = ROOT / "docs" / "reference" / "admin-routes.md"
MARK = "<!-- What follows is written by chaos/live/routes. -->\n"


def main() -> None:
    parser = argparse.ArgumentParser("routes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("task", choices=("check", "write", "record"))
    parser.add_argument("http", help="such as http://127.0.0.1:8080")
    parser.add_argument("broker", help="such as pulsar://127.0.0.1:6650")
    parser.add_argument("--classes", type=Path, default=ROOT / "target" / "live-clients" / "java")
    asked = parser.parse_args()
    tour = walk(asked.classes, asked.http, asked.broker, ["--shutdown", *(["--pulsar"] if asked.task == "record" else [])])
    print(f"{tour.summary}, {len(tour.exchanges)} requests")
    wrong = [f"{call}: {why}" for call, why in tour.failures.items()] + [f"never called: {method}" for method in tour.uncalled]
    if asked.task != "record":
        wrong += compare(tour, asked.task)
    elif not wrong:
        RECORDED.write_text(answers.dump(answers.answers_of(tour.exchanges)), "utf-8")
    sys.exit("\n".join(wrong) or 0)


def compare(tour: Tour, task: str) -> list[str]:
    rows = table.rows_of(answers.answers_of(tour.exchanges), answers.load(RECORDED.read_text("utf-8")), set(tour.failures))
    reasons = table.reasons_of((HERE / "reasons.toml").read_text("utf-8"))
    rows = [table.amended(row, reasons.get(row.route)) for row in rows]
    print("\n".join(table.counts(rows)))
    wrong = table.complaints(rows, reasons)
    page = PAGE.read_text("utf-8")
    true = page.partition(MARK)[0] + MARK + table.render(rows, reasons)
    if task == "write":
        PAGE.write_text(true, "utf-8")
    elif page != true:
        wrong.append(f"{PAGE.name} is not true; `admin_routes.py FOLDER write` writes it anew")
        wrong += difflib.unified_diff(page.splitlines(), true.splitlines(), "written", "found", n=0, lineterm="")
    return wrong


main()
