"""Builds WebAssembly functions for scenarios, with the compilers that `.ci/wasm` installs."""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
HOME = ROOT / "target/wasm"
SDK = ROOT / "worker/sdk/rust/src"
TARGET = "wasm32-unknown-unknown"
PATH = os.pathsep.join([*(str(HOME / tools) for tools in ("rust/bin", "python/bin", "node_modules/.bin")), os.environ["PATH"]])


def rustc(*words: str | Path) -> str:
    command = ["rustc", "--target", TARGET, "--edition=2024", *words]
    return subprocess.check_output(command, env={**os.environ, "PATH": PATH}, text=True, timeout=200).strip()


def has_rust() -> bool:
    return shutil.which("rustc", path=PATH) is not None and Path(rustc("--print", "target-libdir")).is_dir()


def rust(source: Path) -> Path:
    """The module of one source file that uses `meridian_function`. Ends the scenario as skipped if there is no compiler."""
    if not has_rust():
        print(f"NOT RUN: there is no Rust for {TARGET}; .ci/wasm fetches it")
        sys.exit(0)
    cache = HOME / "guests" / digest(rustc("--version").encode(), *(file.read_bytes() for file in sorted(SDK.glob("*.rs"))))
    cache.mkdir(parents=True, exist_ok=True)
    library, module = cache / "libmeridian_function.rlib", cache / f"{source.stem}-{digest(source.read_bytes())}.wasm"
    with (cache / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        build(library, SDK / "lib.rs", "--crate-type=rlib", "--crate-name=meridian_function")
        build(module, source, "--crate-type=cdylib", "--crate-name=guest", f"--extern=meridian_function={library}", "-Clto")
    return module


def digest(*parts: bytes) -> str:
    return hashlib.sha256(b"\0".join(parts)).hexdigest()[:16]


def build(target: Path, source: Path, *flags: str) -> None:
    if not target.exists():
        partial = target.with_stem("partial")
        rustc(source, "-O", "-Cstrip=symbols", *flags, "-o", partial)
        partial.rename(target)
