"""Builds the manual with mdBook, and checks the links of the result. docs/build-site runs this with the output directory.

The site has the pages of docs/, and under repository/ every other file that they link to, directly or indirectly.
The table of contents follows the tables of docs/README.md.
`--markdown OUT` only copies those files, for the archives and packages.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
# Code is matched so that it is skipped.
LINK = re.compile(r"^ *```.*?^ *```|<!--.*?-->|`[^`\n]*`|\]\((?P<target>[^)\s]+)\)", re.MULTILINE | re.DOTALL)
# Browsers display these. They would download other text files, which therefore get the suffix .txt.
DISPLAYED = {".txt", ".json", ".svg"}


def is_page(source: Path) -> bool:
    return source.suffix == ".md" or source.is_dir()


def site_path(source: Path) -> Path:
    """Where a file or a directory listing is in the book's sources."""
    path = source.relative_to(DOCS) if source.is_relative_to(DOCS) else "repository" / source.relative_to(ROOT)
    if source.is_dir():
        return path / "index.md"
    if is_page(source):
        return path.with_name("index.md") if path.name == "README.md" else path
    is_binary = b"\0" in source.read_bytes()
    return path if is_binary or path.suffix in DISPLAYED else path.with_name(f"{path.name}.txt")


def markdown(page: Path) -> str:
    if not page.is_dir():
        return page.read_text(encoding="utf-8")
    files = sorted(file for file in page.iterdir() if not file.name.startswith((".", "__")) and file.name != "target")
    links = (f"- [{title(file) if file.suffix == '.md' else file.name}]({file.name})" for file in files)
    return "\n".join([f"# {page.relative_to(ROOT)}", "", *links, ""])


def title(page: Path) -> str:
    heading = re.search(r"^# (.*)", markdown(page), re.MULTILINE)
    return heading[1] if heading else page.name


def resolve(page: Path, link: str | None) -> Path | None:
    """The file that a link refers to, or None if the link is external, an anchor or broken."""
    url = urlsplit(link or "")
    target = ((page if page.is_dir() else page.parent) / unquote(url.path)).resolve()
    if url.scheme or not url.path or not target.exists() or not target.is_relative_to(ROOT):
        return None
    return target / "README.md" if (target / "README.md").exists() else target


def linked(page: Path, text: str) -> list[Path]:
    return [target for link in LINK.finditer(text) if (target := resolve(page, link["target"]))]


def relocated(page: Path) -> str:
    """The page, with links to where their targets are in the book. Broken links stay, for `broken_links` to report."""

    def relocate(link: re.Match[str]) -> str:
        if not (target := resolve(page, link["target"])):
            return link[0]
        anchor = urlsplit(link["target"]).fragment
        return f"]({os.path.relpath(site_path(target), site_path(page).parent)}{anchor and f'#{anchor}'})"

    return LINK.sub(relocate, markdown(page))


def collect(book: Path) -> list[Path]:
    """Copies the manual and all that it links to into the book's sources, and returns the pages."""
    sources = [INDEX, *sorted(page for page in DOCS.rglob("*.md") if page != INDEX and not page.is_relative_to(DOCS / "bench"))]
    for source in sources:
        copy = book / site_path(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if is_page(source):
            copy.write_text(relocated(source), encoding="utf-8")
            sources.extend(target for target in dict.fromkeys(linked(source, markdown(source))) if target not in sources)
        else:
            shutil.copyfile(source, copy)
    return [source for source in sources if is_page(source)]


def summary(pages: list[Path]) -> Iterator[str]:
    """The lines of SUMMARY.md. A page that the index does not list goes below the page of its directory, or to the end."""
    introduction, *sections = re.split(r"^## ", markdown(INDEX), flags=re.MULTILINE)
    parts = {
        section.partition("\n")[0]: linked(INDEX, "\n".join(re.findall(r"^\|.*", section, re.MULTILINE))) for section in sections
    }
    listed = {page for part in parts.values() for page in part}
    first = [INDEX, *(page for page in linked(INDEX, introduction) if page not in listed)]
    listed.update(first)
    directories = {page if page.is_dir() else page.parent: page for page in pages if site_path(page).name == "index.md"}

    def parent(page: Path) -> Path | None:
        above = (directories.get(directory) for directory in page.parents if directory not in (ROOT, DOCS))
        return next((other for other in above if other not in (None, page)), None)

    parents = {page: parent(page) for page in sorted(pages) if page not in listed}
    remaining = set(pages)

    def entries(chapters: list[Path], depth: int = 0) -> Iterator[str]:
        for page in chapters:
            if page in remaining:
                remaining.remove(page)
                yield f"{'  ' * depth}- [{title(page)}]({site_path(page)})"
                yield from entries([child for child, above in parents.items() if above == page], depth + 1)

    yield from entries(first)
    for heading, chapters in [*parts.items(), ("Other pages", [page for page, above in parents.items() if not above])]:
        if lines := list(entries(chapters)):
            yield from ["", f"# {heading}", "", *lines]


class Html(HTMLParser):
    """The anchors and links of a rendered page."""

    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors: set[str] = {""}
        self.links: set[str] = set()
        self.feed(file.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.anchors.update(value for name, value in attrs if name == "id" and value)
        self.links.update(value for name, value in attrs if name in ("href", "src") and value and tag != "base")


def broken_links(site: Path) -> Iterator[str]:
    """Checks every link within the site. External links are not requested."""
    pages = {file: Html(file) for file in sorted(site.rglob("*.html"))}
    for file, page in pages.items():
        for url in map(urlsplit, sorted(page.links)):
            target = (file.parent / unquote(url.path)).resolve() if url.path else file
            if url.scheme:
                continue
            if not target.is_file() or not target.is_relative_to(site):
                yield f"{file.relative_to(site)}: {url.geturl()}: no such file"
            elif target in pages and unquote(url.fragment) not in pages[target].anchors:
                yield f"{file.relative_to(site)}: {url.geturl()}: no such heading"


def main(out: Path) -> None:
    # mdBook empties the directory, and leaves this file in it.
    if out.exists() and not (out / ".nojekyll").exists() and (out.is_file() or any(out.iterdir())):
        sys.exit(f"{out} is neither empty nor an earlier site: name another directory")
    with tempfile.TemporaryDirectory() as directory:
        book = Path(directory)
        pages = collect(book / "src")
        (book / "src/SUMMARY.md").write_text("\n".join(["# Summary", "", *summary(pages), ""]), encoding="utf-8")
        for name in ("book.toml", "site.css", "mermaid-init.js"):
            shutil.copy(Path(__file__).with_name(name), book)
        for command in (["mdbook-mermaid", "install"], ["mdbook", "build", "--dest-dir", str(out)]):
            if subprocess.run(command, cwd=book, env={**os.environ, "MDBOOK_LOG": "warn", "RUST_LOG": "error"}).returncode:
                sys.exit(f"{command[0]} failed")
    if broken := list(broken_links(out)):
        sys.exit("\n".join([*broken, f"broken links: {len(broken)}"]))
    print(out)


if __name__ == "__main__":
    if sys.argv[1] == "--markdown":
        collect(Path(sys.argv[2]))
    else:
        main(Path(sys.argv[1]).resolve())
