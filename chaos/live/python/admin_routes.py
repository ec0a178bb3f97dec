"""Every route of the official Java admin client against one server: each result is right, and docs/reference/admin-routes.md
is true. With `write` after the folder, that page is written anew."""

import os
import subprocess
import sys
from pathlib import Path

from region import Region


def main() -> None:
    classes = Path(os.environ.get("MERIDIAN_CLIENTS", ""), "java").resolve()
    if not (classes / "tour" / "Tour.class").exists():
        print("NOT RUN: the Java client could not be made", flush=True)
        return
    region = Region(sys.argv[1])
    doors = [f"{door}://127.0.0.1:{region.ports[door]}" for door in ("http", "pulsar")]
    command = [sys.executable, "-m", "routes", *(sys.argv[2:] or ["check"]), *doors, "--classes", str(classes)]
    live = Path(__file__).resolve().parents[1]
    try:
        subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "routes"], cwd=live, check=True)
        subprocess.run(command, cwd=live, check=True)
        assert region.process.wait(timeout=30) == 0, "the last call of the tour stops the server"
    finally:
        region.kill()


main()
os._exit(0)
