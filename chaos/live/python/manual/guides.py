"""The commands of the README, the tutorial and the guides work as printed.

Usage: guides.py OUT [PAGE…]. Without pages, all are run.
"""

import sys
from pathlib import Path

from runner import run_pages, run_steps, unavailable
from steps import ROOT, Step, block


def mistakes_are_detected(out: Path) -> None:
    mistakes = {
        "exit code 1": block("sample", "sh", "false\ntrue\n", "", ""),
        "should have failed": block("sample", "sh", "true    # fails\n", "", ""),
        "lacks the line `order 2`": block("sample", "console", "$ echo order 1\norder 2\n", "", ""),
        "lacks the line `1`": block("sample", "console", "$ seq 2\n2\n1\n", "", ""),
        "'--misspelt'": block("sample", "sh", "meridian bench all \\\n  --misspelt\n", "skip", "slow"),
        "'--role'": block("sample", "sh", "meridian admin tenants create acme --role boss\n", "skip", "slow"),
        "no server": [*block("sample", "sh", "echo no server\n", "server", ""), Step("sample", "true")],
    }
    for index, (message, steps) in enumerate(mistakes.items()):
        failure = run_steps(steps, out / f"mistake-{index}", {})
        assert failure and message in failure, (message, failure)


def main() -> None:
    out, named = Path(sys.argv[1]).resolve(), [Path(page).resolve() for page in sys.argv[2:]]
    if not named and not unavailable():
        mistakes_are_detected(out)
    manual = [ROOT / "README.md", ROOT / "docs/getting-started.md", *sorted(ROOT.glob("docs/guides/*.md"))]
    run_pages(named or manual, out, {})


if __name__ == "__main__":
    main()
