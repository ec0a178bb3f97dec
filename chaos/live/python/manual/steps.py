"""Reads a Markdown page as the steps that its reader takes. See "The manual" in docs/internals/testing.md."""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import dedent

ROOT = Path(__file__).resolve().parents[4]

ELEMENT = re.compile(
    r"^## (?P<heading>[^\n]*)"
    r"|^ *<!-- test: (?P<directive>\w+)(?P<argument>.*?)-->"
    r"|^ *```(?P<language>\w*)\n(?P<code>.*?)^ *```"
    r"|`(?P<mention>meridian [^`\n]*)`",
    re.MULTILINE | re.DOTALL,
)
SHELLS = ("sh", "bash", "shell", "console")
# Parts of sample output that differ between runs: an ellipsis, timestamps, durations, message IDs and digests.
VARIABLE = re.compile(r"…|\d{4}-\d\d-\d\d[ T][\d:.]+|\b[\d.]+ (?:ms|s|min)\b|\b\d{10,}:\d+|\b[0-9a-f]{12,}\b")


@dataclass
class Step:
    """Shell commands, and the lines that the page shows as their output."""

    location: str
    script: str
    expected: list[str] = field(default_factory=list)

    def missing_line(self, output: str) -> str | None:
        """The first expected line that the output lacks. The order matters; additional lines and spacing do not."""
        lines = (" ".join(line.split()) for line in output.splitlines())
        for expected in self.expected:
            pattern = ".*".join(map(re.escape, VARIABLE.split(" ".join(expected.split()))))
            if pattern not in ("", ".*") and not any(re.fullmatch(pattern, line) for line in lines):
                return expected
        return None


def read(page: Path, through: str = "") -> list[Step]:
    """The steps of a page, or only those up to the end of the section with the anchor `through`."""
    text = page.read_text()
    steps: list[Step] = []
    section, marker = "", ("", "")
    for element in ELEMENT.finditer(text):
        line = text.count("\n", 0, element.start()) + 1
        location = f"{page.relative_to(ROOT)}:{line}"
        directive, argument = element["directive"], dedent(element["argument"] or "").strip()
        assert not marker[0] or element["code"] is not None, f"{location}: no code block follows `test: {marker[0]}`"
        if element["heading"]:
            if through and section == through:
                break
            section = re.sub(r"[^\w-]", "", element["heading"].lower().replace(" ", "-"))
        elif element["mention"]:
            steps += block(location, "sh", element["mention"], "skip", "")
        elif directive == "after":
            name, _, anchor = argument.partition("#")
            steps += read((page.parent / name).resolve(), anchor)
        elif directive == "run":
            steps.append(Step(location, argument))
        elif directive:
            assert directive in ("server", "file", "skip"), f"{location}: unknown directive `{directive}`"
            assert argument or directive == "server", f"{location}: `file` needs a path, and `skip` a reason"
            marker = (directive, argument)
        else:
            steps += block(location, element["language"], dedent(element["code"]), *marker)
            marker = ("", "")
    assert section == through or not through, f"{page} has no section #{through}"
    return steps


def block(location: str, language: str, code: str, directive: str, argument: str) -> list[Step]:
    if directive == "file":
        return [Step(location, f"printf %s {shlex.quote(code)} > {argument}")]
    if directive == "server":
        return [Step(location, f"start_server {shlex.quote(code)} {shlex.quote(argument or '^ready ')}")]
    if directive == "skip":
        return [Step(location, f"check_flags {shlex.join(words)}") for words in meridian_commands(code)]
    if language not in SHELLS:
        return []
    steps = transcript(location, code) if language == "console" else [Step(location, code)]
    for step in steps:
        step.script = re.sub(r"^(.*\S) +# fails\b.*$", r"must_fail \1", step.script, flags=re.MULTILINE)
    return steps


def transcript(location: str, code: str) -> list[Step]:
    """Splits a `console` block into its commands, which start with `$ `, and their output."""
    assert code.startswith("$ "), f"{location}: a console block starts with `$ `"
    steps: list[Step] = []
    for line in code.splitlines():
        if line.startswith("$ "):
            steps.append(Step(location, line[2:]))
        elif steps[-1].script.endswith("\\"):
            steps[-1].script += "\n" + line
        else:
            steps[-1].expected.append(line)
    return steps


def meridian_commands(code: str) -> Iterator[list[str]]:
    """The arguments of each `meridian` command in a block."""
    for command in re.finditer(r"^(?:\$ )?(?:\w+=\S+ )*meridian ([^|<>&;…\n]*)", code.replace("\\\n", " "), re.MULTILINE):
        yield shlex.split(command[1], comments=True)
