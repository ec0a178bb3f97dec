"""`meridian functions init`, `build` and `test` work in every language, and every SDK makes every host call.

Usage: sdks.py OUT [LANGUAGE…]. The default is Rust and Go: the others compile for long, and have their own scenarios."""

import json
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

from guests import PATH, has_rust

WORKER = Path(os.environ["MERIDIAN_BIN"]).resolve().with_name("meridian-worker")
PROBES = Path(__file__).with_name("probes")
COMPILERS = {"rust": "cargo", "go": "go", "python": "componentize-py", "javascript": "componentize-js"}
# Added to the template, so that one slow compilation covers both.
ADDITIONS = {"go": ("probe.go", "probe.go"), "python": ("probe.py", "main.py"), "javascript": ("probe.js", "main.js")}
WINDOW = {"start": 1000, "end": 2000}
Case = dict[str, Any]


def functions(*words: str | Path, code: int = 0, path: str = PATH) -> str:
    done = subprocess.run([WORKER, "functions", *words], env={**os.environ, "PATH": path}, capture_output=True, text=True)
    assert done.returncode == code, f"{words}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def test(project: Path, cases: list[Case], code: int = 0, **settings: object) -> str:
    file = project.with_suffix(".json")
    file.write_text(json.dumps({"cases": cases, **settings}, indent=1), encoding="utf-8-sig", newline="\r\n")
    return functions("test", project, "--cases", file, code=code)


def probe(key: str, value: object, **expect: object) -> Case:
    return {"name": key, "window": WINDOW, "inputs": ["first", {"key": key, "value": value}], "expect": expect}


def check_template(project: Path) -> None:
    assert "2 passed" in functions("test", project)
    # An unchanged project needs no compiler.
    printed = functions("test", project, "--input", "grün", "--user-config", '{"suffix": "?"}', path="")
    assert printed.splitlines() == ['output  {"value":"GRÜN?"}', "state   messages = 1"], printed
    test(project, [{"inputs": ["a", "", "b"], "expect": {"error": "empty", "outputs": ["A", "B"], "state": {"messages": 2}}}])


def check_long_run(project: Path) -> None:
    """No input fails, although together they exceed the free memory."""
    test(project, [{"inputs": ["A" * 100_000] * 250}], ram=32 << 20)


def check_host_calls(project: Path, can_print: bool) -> None:
    schema = {"type": "AVRO", "definition": '"bytes"'}
    full = {"key": "ключ", "valueBase64": "AP8=", "properties": {"a": "1", "b": ""}, "eventTime": 1 << 41}
    copy = {**full, "topic": "in-copy", "deliverAt": 1 << 42}
    every_call = {
        "window": WINDOW,
        "state": {"old": "kept", "count": 2},
        "inputs": [None, {**full, "topic": "in", "publishTime": 1 << 42, "schema": schema}, ""],
        "expect": {
            "outputs": [{"value": None, "key": None}, copy, "", {"value": "1000 2000 sesame", "topic": None}],
            "state": {"old": None, "new": "kept", "count": -5, "schema": schema},
            "metrics": {"sum": -10},
            "acks": [0, 1, 2],
            "logs": ['WARN {"tenant":"public"', *(["INFO printed"] if can_print else [])],
        },
    }
    failures = [probe("panic", "", error="on purpose", outputs=[], acks=[]), probe("oversized", "", error="1 MiB", outputs=[])]
    test(project, [every_call, *failures], secrets={"word": "sesame"})


def check_grants(project: Path) -> None:
    file = project.with_name("granted") / "file"
    file.parent.mkdir()
    file.write_text("content")
    with socket.create_server(("127.0.0.1", 0)) as granted, socket.create_server(("127.0.0.1", 0)) as other:
        port = granted.getsockname()[1]
        test(project, [probe("read", str(file), error="FileNotFoundError"), probe("connect", port, error="PermissionError")])
        cases = [
            probe("read", str(file), outputs=["first", "content"]),
            probe("connect", port, outputs=["first", "connected"]),
            probe("connect", other.getsockname()[1], error="PermissionError"),
        ]
        test(project, cases, directories=[str(file.parent)], network=[f"127.0.0.1:{port}"])


def check_mistakes(project: Path) -> None:
    assert "already exists" in functions("init", project, "--language", "go", code=2)
    assert "functions init" in functions("build", project.parent, code=2)
    assert 'expected "a", got {"value":"A"}' in test(project, [{"inputs": ["a"], "expect": {"outputs": ["a"]}}], code=1)
    assert "unexpected error: the message is empty" in test(project, [{"inputs": [""]}], code=1)
    assert "unknown field `output`" in test(project, [{"inputs": ["a"], "expect": {"output": []}}], code=2)
    assert "needs `cases`" in test(project, [], code=2)
    assert "is empty" in functions("test", "--wasm", project / "function.wasm", "--input", "", code=1)
    assert "not WebAssembly" in functions("test", "--wasm", project / "Cargo.toml", "--input", "a", code=1)
    (project / "src/lib.rs").write_text("not Rust")
    assert "src/lib.rs:1" in functions("test", project, code=1)


def check(project: Path, language: str) -> None:
    functions("init", project, "--language", language.title())
    assert "install" in functions("build", project, code=78, path="")
    if language in ADDITIONS:
        source, target = ADDITIONS[language]
        with (project / target).open("a") as file:
            file.write((PROBES / source).read_text())
    functions("build", project)
    check_template(project)
    check_long_run(project)
    if language == "rust":
        check_mistakes(project)
        shutil.copyfile(PROBES / "probe.rs", project / "src/lib.rs")
    check_host_calls(project, can_print=language != "rust")
    assert '{"value":"0 2 ' in functions("test", project, "--window", "--input", "a", "--input", "b")
    if language == "python":
        check_grants(project)


def main(directory: Path, languages: list[str]) -> None:
    for language in languages or ["rust", "go"]:
        if has_rust() if language == "rust" else shutil.which(COMPILERS[language], path=PATH):
            check(directory / f"my {language}", language)
            print(f"{language} passed", flush=True)
        else:
            print(f"NOT RUN: there is no {COMPILERS[language]} for WebAssembly; see .ci/wasm")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2:])
