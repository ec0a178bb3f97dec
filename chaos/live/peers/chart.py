"""A record as one SVG: a panel for each figure, a bar for each client and server.

It paints its own background, so that it reads the same on any page, and turns dark where the reader prefers that.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from html import escape

from .figures import COLD_NOTE, FIGURES, Figure, client_is_limit, cold_mark, short
from .plan import CLIENTS
from .record import Record

# The other latencies are in the table.
SHOWN = [figure for figure in FIGURES if figure.unit == "MB/s" or figure.title == "Send to receipt, p50"]
COLOURS = ("#2f81f7", "#e08a2e", "#8c959f", "#2da68a", "#b877d9", "#d9606b")
LIMIT_NOTE = "* The client's own CPU time is the limit."
COLUMNS = 3
MARGIN, LABELS, PANEL, LONGEST_BAR = 20, 190, 224, 160
TOP, PANEL_HEAD, LINE, GAP = 64, 44, 16, 8
STYLE = (
    "text{font:12px system-ui,Helvetica,Arial,sans-serif;fill:#1f2328}.head{font-size:14px;font-weight:600}"
    ".faint{fill:#59636e}.page{fill:#fff}"
    "@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.faint{fill:#9ea7b3}.page{fill:#0d1117}}"
)


@dataclass(frozen=True)
class Line:
    """Where a client and server stand in every panel; `group` is the label on the first line of a group."""

    client: str
    server: str
    group: str
    colour: str
    y: int


def svg(record: Record, without: Collection[str] = ()) -> str:
    lines = list(_lines(record, [server for server in record.servers if server not in without]))
    figures = [figure for figure in SHOWN if any(leg.row == figure.row for leg in record.legs)]
    band = lines[-1].y + LINE + 2 * GAP
    about = f"Messages of 1 KiB, median of {record.rounds} rounds in one run on {record.cores} cores, {record.began[:10]}"
    title = f"{lines[0].server} beside other servers, with stock clients"
    parts = [_text(MARGIN, 28, title, "head"), _text(MARGIN, 46, about, "faint")]
    top = TOP
    for start in range(0, len(figures), COLUMNS):
        for line in lines:
            parts += [_text(MARGIN, top + line.y + 11, line.group, "faint"), _text(MARGIN + 88, top + line.y + 11, line.server)]
        for column, figure in enumerate(figures[start : start + COLUMNS]):
            parts += _panel(record, figure, lines, MARGIN + LABELS + column * PANEL, top)
        top += band
    notes = [note for note in (LIMIT_NOTE, COLD_NOTE) if any(note[0] in part for part in parts)]
    parts.append(_text(MARGIN, top + GAP, " ".join(notes), "faint"))
    width, height = MARGIN + LABELS + COLUMNS * PANEL, top + GAP + MARGIN
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">'
        f'<title>{escape(title)}</title><style>{STYLE}</style><rect class="page" width="100%" height="100%" rx="6"/>'
    )
    return "\n".join([head, *filter(None, parts), "</svg>\n"])


def _lines(record: Record, servers: Sequence[str]) -> Iterator[Line]:
    met = {(leg.client, leg.server) for leg in record.legs}
    y, last = PANEL_HEAD - GAP, ""
    for client in record.client_versions:
        group = f"{CLIENTS[client].title} client" if CLIENTS[client].scheme == "pulsar" else "Own client"
        for place, server in enumerate(servers):
            if (client, server) in met:
                y += GAP if group != last else 0
                yield Line(client, server, group if group != last else "", COLOURS[place % len(COLOURS)], y)
                y, last = y + LINE, group


def _panel(record: Record, figure: Figure, lines: Sequence[Line], left: int, top: int) -> Iterator[str]:
    yield _text(left, top + 16, figure.title, "head")
    yield _text(left, top + 33, f"{figure.unit}, {'less' if figure.unit == 'ms' else 'more'} is better", "faint")
    bars = [(line, record.counted(figure.row, line.client, line.server)) for line in lines]
    most = max(figure.median(legs) for _, legs in bars)
    for line, legs in bars:
        value = figure.median(legs)
        length = max(1, round(LONGEST_BAR * value / most))
        yield f'<rect x="{left}" y="{top + line.y}" width="{length}" height="{LINE - 3}" fill="{line.colour}"/>'
        marks = (" *" if client_is_limit(legs, record.cores) else "") + cold_mark(legs)
        yield _text(left + length + 5, top + line.y + 11, short(value) + marks)


def _text(x: int, y: int, words: str, kind: str = "plain") -> str:
    return f'<text x="{x}" y="{y}" class="{kind}">{escape(words)}</text>' if words else ""
