#!/usr/bin/env python3
"""Prints the third-party notices of the static binaries.

Usage: notices.py BINARY…, where BINARY is meridian or meridian-worker. Exits with code 1 if the licence of a crate is unknown.
"""

import json
import platform
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TEXTS = ROOT / "deploy/licenses"
TARGET = f"{platform.machine()}-unknown-linux-musl"
MANIFESTS = {"meridian": ROOT / "Cargo.toml", "meridian-worker": ROOT / "worker/Cargo.toml"}

# SPDX identifiers. `cargo xtask tidy` decides which combinations a dependency may have.
KNOWN = {"0BSD", "Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "BSL-1.0", "CC0-1.0", "ISC", "LLVM-exception", "MIT", "MIT-0"}
KNOWN |= {"Unicode-3.0", "Unlicense", "Zlib"}
# For crates that are published without a licence file.
STANDARD_TEXTS = {"Apache-2.0": ROOT / "LICENSE"} | {path.stem: path for path in TEXTS.glob("*.txt") if path.stem in KNOWN}
LICENCE_FILE = re.compile(r"(^|/)((un)?licen[cs]e|copying|copyright|notice)", re.IGNORECASE)
# Code that is not compiled, source files with such a name, and the GPL that zstd offers as an alternative to its BSD licence.
IGNORED = re.compile(r"(^|/)(\.github|assets|benches|contrib|examples|programs|tests)/|\.rs$|^zstd/COPYING$")

RUNTIME = {
    "The Rust standard library (MIT OR Apache-2.0), by The Rust Project Developers": ROOT / "LICENSE",
    "LLVM's libunwind and compiler-rt (Apache-2.0 WITH LLVM-exception)": TEXTS / "LLVM-exception.txt",
    "The musl C library": TEXTS / "musl.txt",
}
EMBEDDED = {
    "meridian": {"The JavaScript libraries of the web console": ROOT / "console/ui/LICENSES.txt"},
    "meridian-worker": {"PostgreSQL's system catalogs": ROOT / "worker/pg-catalog/data/NOTICE"},
}


@dataclass(frozen=True)
class Crate:
    name: str
    licence: str
    authors: tuple[str, ...]
    directory: Path


def cargo(manifest: Path, *arguments: str) -> str:
    done = subprocess.run(["cargo", *arguments, "--locked", "--manifest-path", manifest], stdout=subprocess.PIPE, text=True)
    if done.returncode:
        sys.exit(f"cargo {arguments[0]} failed for {manifest}")
    return done.stdout


def shipped_crates(binary: str) -> Iterator[Crate]:
    """The third-party crates that are linked into the binary."""
    manifest = MANIFESTS[binary]
    # `cargo metadata` alone would add the dependencies of features that only tests enable.
    tree = cargo(manifest, "tree", f"--package={binary}", f"--target={TARGET}", "--edges=normal,no-proc-macro", "--prefix=none")
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    for package in json.loads(cargo(manifest, "metadata", "--format-version=1", f"--filter-platform={TARGET}"))["packages"]:
        if package["source"] and (package["name"], package["version"]) in linked:
            name, directory = f"{package['name']} {package['version']}", Path(package["manifest_path"]).parent
            yield Crate(name, package["license"] or "", tuple(package["authors"]), directory)


def licence_texts(crate: Crate) -> Iterator[tuple[str, Path]]:
    """Titles and files of the crate's licences and notices, including those of the code that it bundles."""
    identifiers = sorted(set(re.findall(r"[^\s()/]+", crate.licence)) - {"AND", "OR", "WITH"})
    if not identifiers or not KNOWN.issuperset(identifiers):
        sys.exit(f"{crate.name} has an unknown licence ({crate.licence or 'none'}): review it, and add it to deploy/notices.py")
    paths = sorted(str(path.relative_to(crate.directory)) for path in crate.directory.rglob("*") if path.is_file())
    files = [path for path in paths if LICENCE_FILE.search(path) and not IGNORED.search(path)]
    for file in files:
        yield f"{crate.name} ({crate.licence}): {file}", crate.directory / file
    if any(LICENCE_FILE.match(file) and not file.upper().startswith("NOTICE") for file in files):
        return
    authors = f", by {', '.join(crate.authors)}" if crate.authors else ""
    for identifier in identifiers:
        if identifier not in STANDARD_TEXTS:
            sys.exit(f"{crate.name} has no licence file: add the standard text as deploy/licenses/{identifier}.txt")
        yield f"{crate.name} ({crate.licence}){authors}: standard text of {identifier}", STANDARD_TEXTS[identifier]


def main(binaries: list[str]) -> None:
    if not binaries or not set(binaries) <= MANIFESTS.keys():
        sys.exit(__doc__)
    files = RUNTIME | {title: file for binary in binaries for title, file in EMBEDDED[binary].items()}
    for crate in sorted({crate for binary in binaries for crate in shipped_crates(binary)}, key=lambda crate: crate.name):
        files.update(licence_texts(crate))
    titles = defaultdict(list)
    for title, file in files.items():
        titles[file.read_text(encoding="utf-8", errors="replace").strip("\n")].append(title)

    print(f"Third-party software in {' and '.join(binaries)}. Each text applies to the components that are listed above it.")
    for text, components in titles.items():
        print("", "=" * 100, *components, "-" * 100, text, sep="\n")


if __name__ == "__main__":
    main(sys.argv[1:])
