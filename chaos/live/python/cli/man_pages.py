"""`meridian man` writes a page for every command and noun that `--help` lists, and `man` formats them without a warning."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from region import run


def listed(heading: str, *command: str) -> set[str]:
    section = run(*command, "--help")[1].split(f"{heading}:\n")[1].split("\n\n")[0]
    return set(re.findall(r"^  (\S+)", section, re.MULTILINE)) - {"help"}


def formatted(page: Path) -> str:
    environment = {**os.environ, "MANWIDTH": "120", "LC_ALL": "C.UTF-8"}
    done = subprocess.run(["man", "--warnings", "-l", page], capture_output=True, text=True, env=environment, timeout=60)
    assert done.returncode == 0 and not done.stderr, (page, done.stderr)
    return done.stdout


def main(folder: Path) -> None:
    pages = folder / "share/man1"
    assert run("man", str(pages)) == (0, "", "")
    names = {page.stem for page in pages.iterdir()}
    for heading, *command in (["Commands"], ["Commands", "geo"], ["Nouns", "admin"], ["Files", "admin"]):
        wanted = {"-".join(["meridian", *command, name]) for name in listed(heading, *command)}
        assert wanted and wanted <= names, wanted - names
    for page in pages.iterdir():
        cited = set(re.findall(r"^(?:\\fB)?(meridian[\w-]*)(?:\\fR)?\(1\)$", page.read_text().replace("\\-", "-"), re.MULTILINE))
        assert cited and cited <= names, (page, cited - names)
    code, _, error = run("man", str(pages / "meridian.1"))
    assert code == 70 and "meridian.1" in error, error

    if not (shutil.which("man") and shutil.which("groff")):
        print("NOT RUN: formatting the pages needs man and groff")
        return
    assert "meridian-consume(1)" in formatted(pages / "meridian.1")
    assert re.search(r"EXAMPLES\n +meridian server --all-protocols\n", formatted(pages / "meridian-server.1"))
    assert "meridian admin namespaces set-retention TENANT/NAMESPACE" in formatted(pages / "meridian-admin-namespaces.1")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
