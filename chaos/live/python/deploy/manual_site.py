"""`docs/build-site` reports broken links, and builds the manual into a site that works in Chromium. Screenshots go to OUT."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

from browser import chromium, program
from playwright.sync_api import expect

ROOT = Path(__file__).resolve().parents[4]
SAMPLE = {
    "README.md": "# Project\n\n## Limits\n",
    "tool.py": "print()\n",
    "docs/README.md": "# Manual\n\n## Guides\n\n| Page |\n|---|\n| [first](first.md) |\n",
    "docs/first.md": "# First\n\n[a](../README.md#limits) [b](../tool.py) `[c](code.md)` [d](gone.md) [e](../README.md#gone)\n",
}


def build(root: Path, site: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([root / "docs/build-site", site], capture_output=True, text=True, timeout=200)


def check_sample(root: Path) -> None:
    shutil.copytree(ROOT / "docs/site", root / "docs/site")
    shutil.copy(ROOT / "docs/build-site", root / "docs")
    (root / "target").mkdir()
    (root / "target/mdbook").symlink_to(ROOT / "target/mdbook")
    for name, text in SAMPLE.items():
        (root / name).write_text(text)

    refused = build(root, root / "docs")
    assert refused.returncode == 1 and "neither empty nor an earlier site" in refused.stderr, refused
    built = build(root, root / "site")
    problems = ["first.html: gone.html: no such file", "first.html: repository/index.html#gone: no such heading"]
    assert built.returncode == 1 and built.stderr.splitlines()[-3:] == [*problems, "broken links: 2"], built
    assert (root / "site/repository/tool.py.txt").read_text() == SAMPLE["tool.py"]
    contents = re.findall(r">(\w[\w ]*)</(?:a|li)>", (root / "site/toc.html").read_text())
    assert contents == ["Manual", "Guides", "First", "Other pages", "Project"], contents


def check_in_browser(site: Path, out: Path) -> None:
    with chromium() as browser:
        page = browser.page()
        page.goto((site / "index.html").as_uri())
        page.screenshot(path=out / "index.png")
        page.locator("#mdbook-search-toggle").click()
        page.locator("#mdbook-searchbar").press_sequentially("compatibility promises")
        result = page.locator("#mdbook-searchresults a[href*='guides/upgrade.html'][href$='#compatibility-promises']")
        expect(result).to_be_visible()
        page.screenshot(path=out / "search.png")
        result.click()
        expect(page.get_by_role("heading", name="Compatibility promises")).to_be_in_viewport()
        page.goto((site / "ARCHITECTURE.html").as_uri())
        expect(page.locator(".mermaid svg").first).to_be_visible()
        page.screenshot(path=out / "diagram.png")


def main(out: Path) -> None:
    if not shutil.which("mdbook") and not (ROOT / "target/mdbook/bin/mdbook").exists():
        print("NOT RUN: needs mdBook, which .ci/mdbook installs")
        return
    check_sample(out / "sample")
    built = build(ROOT, out / "site")
    assert built.returncode == 0, built.stderr
    program()
    check_in_browser(out / "site", out)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
