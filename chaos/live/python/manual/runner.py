"""Runs the steps of Markdown pages: each page in one Bash shell, with a private network, home directory and process tree."""

import os
import shlex
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from steps import ROOT, Step, read

# When the shell exits, the kernel kills everything that the page started.
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
PAGE_TIMEOUT_SECONDS = 150
PAGES_AT_ONCE = 2
# Lines from the end of each failure that the summary repeats.
SUMMARY_LINES = 8


def run_pages(pages: list[Path], out: Path, variables: dict[str, str], with_files: bool = False) -> None:
    """Runs all pages, and exits with code 1 if any failed. With `with_files`, each starts in a copy of its directory."""
    if reason := unavailable():
        print(f"NOT RUN: {reason}")
        return

    def run(page: Path) -> str | None:
        name, started = str(page.relative_to(ROOT)), time.monotonic()
        steps, directory = read(page), out / name.replace("/", "-")
        if with_files:
            shutil.copytree(page.parent, directory / "home", ignore=shutil.ignore_patterns("target", "playground", "*.key"))
        failure = run_steps(steps, directory, variables)
        print(f"FAILED {name}\n{failure}" if failure else f"ok {name}: {len(steps)} steps, {time.monotonic() - started:.1f} s")
        if not failure:
            shutil.rmtree(directory)
        return failure and summarize(name, failure)

    with ThreadPoolExecutor(PAGES_AT_ONCE) as pool:
        failures = [failure for failure in pool.map(run, pages) if failure]
    for failure in failures:
        print(failure)
    sys.exit(0 if pages and not failures else 1)


def summarize(page: str, failure: str) -> str:
    """The location and the last lines of a failure, short enough for a truncated CI log."""
    problem, *details = (line[:300] for line in failure.splitlines() if line.strip())
    return "\n    ".join([f"FAILED {page}: {problem}", *details[-SUMMARY_LINES:]])


def unavailable() -> str | None:
    if os.geteuid() != 0:
        return "needs root"
    for tool in ("unshare", "ip", "curl", "openssl"):
        if not shutil.which(tool):
            return f"needs the command {tool}"
    probe = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True)
    return f"needs a system that allows namespaces: {probe.stderr}" if probe.returncode else None


def run_steps(steps: list[Step], directory: Path, variables: dict[str, str]) -> str | None:
    """Describes the first step that fails, hangs or lacks a line of its sample output."""
    home, programs = directory / "home", directory / "bin"
    home.mkdir(parents=True, exist_ok=True)
    programs.mkdir()
    (programs / "meridian").symlink_to(Path(os.environ["MERIDIAN_BIN"]).resolve())
    path = f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = {"HOME": str(home), "PATH": path, "TMPDIR": str(directory), "LANG": "C.UTF-8", **variables}

    outputs = [directory / f"step-{index}.out" for index in range(len(steps))]
    script = [f"source {shlex.quote(str(Path(__file__).with_name('shell.sh')))}"]
    script += [f"{{ {step.script}\n}} > {shlex.quote(str(out))} 2>&1" for step, out in zip(steps, outputs, strict=True)]
    (directory / "page.sh").write_text("\n".join(script))
    command, error = [*UNSHARE, "bash", "page.sh"], None
    with (directory / "shell.log").open("w") as log:
        try:
            subprocess.run(
                command,
                cwd=directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                timeout=PAGE_TIMEOUT_SECONDS,
                check=True,
            )
        except subprocess.CalledProcessError as failed:
            error = f"exit code {failed.returncode}"
        except subprocess.TimeoutExpired:
            error = f"still running after {PAGE_TIMEOUT_SECONDS} s"

    started = [(step, out.read_text(errors="replace")) for step, out in zip(steps, outputs, strict=True) if out.exists()]
    for step, output in started:
        missing = step.missing_line(output)
        problem = error if error and step is started[-1][0] else missing and f"the output lacks the line `{missing.strip()}`"
        if problem:
            return (
                f"{step.location}: {problem}\n{step.script}\n--- output\n{output[-3000:]}{(directory / 'shell.log').read_text()}"
            )
    return error and f"{error} before the first step\n{(directory / 'shell.log').read_text()}"
