"""Measures `meridian backup` to a folder beside a raw copy of the same bytes on the same disk: `cp -r` of the backup's files and
a sync. Both begin with nothing of their source in the page cache, and end when all is durable. Then verifies and restores once.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/backup_figures.py FOLDER
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from region import BINARY, Region

MESSAGE_BYTES = 1024


def seconds(*commands: list[str]) -> float:
    began = time.monotonic()
    for command in commands:
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began


def files(folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file()]


def forget(folder: Path) -> None:
    """Takes a folder out of the page cache."""
    subprocess.run(["sync", "-f", folder], check=True)
    for path in files(folder):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def fill(region: Region, topics: int, megabytes: int, batch: int) -> None:
    region.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": [region.name]})
    region.http("PUT", "/admin/v2/namespaces/acme/load")
    count = megabytes * 1_000_000 // topics // MESSAGE_BYTES
    for number in range(topics):
        region.http("PUT", f"/admin/v2/persistent/acme/load/t{number}/subscription/s")
        flags = ["--service-url", f"pulsar://{region.host}:{region.ports['pulsar']}", "--batch", str(batch), "-n", str(count)]
        seconds([BINARY, "produce", f"acme/load/t{number}", "-m", "x" * MESSAGE_BYTES, *flags])


def measure(region: Region, folder: Path, rounds: int) -> dict[str, object]:
    place, copy = folder / "backup", folder / "copy"
    admin = ["--admin-url", f"http://{region.host}:{region.ports['http']}", "--tenant", "acme"]
    backup = [BINARY, "backup", "--to", str(place), *admin]
    backups, copies = [], []
    for _ in range(rounds):
        shutil.rmtree(place, ignore_errors=True)
        # A server that starts has nothing in its own caches either.
        region.stop()
        region.start()
        forget(folder)
        backups.append(seconds(backup))
        forget(folder)
        copies.append(seconds(["cp", "-r", "--reflink=never", str(place), str(copy)], ["sync", "-f", str(copy)]))
        shutil.rmtree(copy)
    megabytes = sum(path.stat().st_size for path in files(place)) / 1e6
    restore = [BINARY, "restore", "--from", str(place), "--into", "copy", *admin]
    return {
        "MB": round(megabytes),
        "backup MB/s": [round(megabytes / took) for took in backups],
        "raw copy MB/s": [round(megabytes / took) for took in copies],
        "backup of raw copy, medians": round(statistics.median(copies) / statistics.median(backups), 2),
        "backup with nothing new s": round(seconds(backup), 3),
        "verify MB/s": round(megabytes / seconds([BINARY, "backup", "verify", "--from", str(place)])),
        "restore MB/s": round(megabytes / seconds(restore)),
        "restore --verify MB/s": round(megabytes / seconds([*restore, "--verify"])),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="on the disk to measure; needs three times --megabytes")
    parser.add_argument("--megabytes", type=int, default=2000)
    parser.add_argument("--topics", type=int, default=8)
    parser.add_argument("--batch", type=int, default=128, help="messages of 1 KiB in an entry")
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    if min(asked.megabytes, asked.topics, asked.batch, asked.rounds) <= 0:
        parser.error("all numbers must be above 0")
    asked.folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=asked.folder) as folder:
        region = Region(folder)
        try:
            fill(region, asked.topics, asked.megabytes, asked.batch)
            print(json.dumps(measure(region, Path(folder), asked.rounds)))
        finally:
            region.kill()


if __name__ == "__main__":
    main()
