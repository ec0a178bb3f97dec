"""Each example prints what its README shows.

Usage: examples.py OUT [README…]. Without READMEs, all are run.
"""

import os
import subprocess
import sys
from pathlib import Path

from runner import run_pages
from steps import ROOT


def main() -> None:
    out, named = Path(sys.argv[1]).resolve(), [Path(page).resolve() for page in sys.argv[2:]]
    pages = named or sorted(ROOT.glob("examples/*/README.md"))
    clients = Path(os.environ.get("MERIDIAN_CLIENTS", "")).resolve()
    for language, built in (("Java", "java/Exchange.class"), ("Go", "go")):
        if not (clients / built).exists():
            print(f"NOT RUN: the {language} client could not be made")
            pages = [page for page in pages if page.parent.name != language.lower()]
    variables = {"MERIDIAN_CLIENTS": str(clients), "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
    if (clients / "go").exists():
        # There is no network, so use the modules and the build cache of the other Go tests.
        for name in ("GOMODCACHE", "GOCACHE", "GOFLAGS"):
            variables[name] = subprocess.check_output(["go", "env", name], text=True).strip()
        variables["GOPROXY"] = "off"
    run_pages(pages, out, variables, with_files=True)


if __name__ == "__main__":
    main()
