"""Installs the uploaded code in the working directory, and imports names from it."""

from __future__ import annotations

import importlib
import logging
import os
import re
import sys
from pathlib import Path
from typing import Any


class SetupError(Exception):
    """Its text is complete, and needs no traceback."""


def install(code: Path, file_name: str, class_name: str | None) -> str:
    """Returns the dotted name of the function's class or module."""
    root = Path("function").resolve()
    stem = re.sub(r"[^\w-]", "_", Path(file_name).stem)[:60]
    name = class_name or (stem if stem and stem not in sys.modules else "function")
    with code.open("rb") as file:
        is_archive = file.read(4) == b"PK\3\4"
    if is_archive:
        sys.path[:0] = map(str, install_archive(code, root))
    else:
        # A file from a package or a URL has lost its name, so the class name decides.
        module = root / ((name.rpartition(".")[0] or name).replace(".", "/") + ".py")
        module.parent.mkdir(parents=True)
        module.write_bytes(code.read_bytes())
        sys.path.insert(0, str(root))
    return name


def install_archive(code: Path, root: Path) -> list[Path]:
    """Extracts a wheel, or a zip file with Pulsar's NAME/src and NAME/deps. Returns the directories to import from."""
    extract(code, root)
    if any(root.glob("*.dist-info")):
        return [root]
    projects = [root, *sorted(path for path in root.iterdir() if path.is_dir() and path.name != "__MACOSX")]
    dependencies = root.with_name("dependencies")
    for package in (package for project in projects for package in sorted(project.glob("deps/[!.]*"))):
        if is_compatible_wheel(package):
            extract(package, dependencies)
        else:
            logging.warning("skipped deps/%s, which is not a wheel for the worker's Python and machine", package.name)
    return [*(project / "src" for project in projects if (project / "src").is_dir()), root, dependencies]


def extract(archive: Path, directory: Path) -> None:
    import zipfile  # Slow to import, and most functions are one file.

    with zipfile.ZipFile(archive) as entries:
        entries.extractall(directory)


def is_compatible_wheel(package: Path) -> bool:
    abi = f"none|abi3|cp{sys.version_info.major}{sys.version_info.minor}"
    return re.search(rf"-({abi})-(any|.*linux.*{os.uname().machine})\.whl$", package.name) is not None


def resolve(name: str) -> Any:
    """Imports `module`, `package.module` or `module.Class`."""
    parent, _, member = name.rpartition(".")
    if not parent:
        return importlib.import_module(name)
    module = importlib.import_module(parent)
    if hasattr(module, member):
        return getattr(module, member)
    if hasattr(module, "__path__"):
        return importlib.import_module(name)
    raise SetupError(f"module '{parent}' has no '{member}'; correct the class name '{name}'")
