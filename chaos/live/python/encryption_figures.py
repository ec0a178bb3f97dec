"""Measures what encryption at rest costs: `meridian bench` gives the same load in turn to a server in clear and to one whose
tenants are all encrypted. Words behind FOLDER replace the bench's own, such as `publish --batch 1` or `latency`.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/encryption_figures.py FOLDER
"""

import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from region import BINARY, Region, until

LOAD = ["publish", "--seconds", "2", "--rounds", "5"]


def main(folder: Path, load: list[str]) -> int:
    with tempfile.TemporaryDirectory(dir=folder) as data, ExitStack() as servers:
        key, config = Path(data, "master.key"), Path(data, "encrypted.toml")
        subprocess.run([BINARY, "master-key", "create", "--out", key], check=True, stdout=subprocess.DEVNULL)
        config.write_text(f'[encryption]\nmaster_key_file = "{key}"\nall_tenants = true\n')
        clear = Region(data, "clear")
        servers.callback(clear.kill)
        encrypted = Region(data, "encrypted", "--config", str(config))
        servers.callback(encrypted.kill)
        until("the key is made", lambda: encrypted.http("GET", "/admin/v2/tenants/public/encryption")["state"] == "on")
        flags = {
            "--service-url": f"pulsar://127.0.0.1:{clear.ports['pulsar']}",
            "--server-pid": clear.process.pid,
            "--server-data": clear.folder,
            "--peer": f"encrypted=pulsar://127.0.0.1:{encrypted.ports['pulsar']}",
            "--peer-pid": f"encrypted={encrypted.process.pid}",
            "--peer-data": f"encrypted={encrypted.folder}",
            "--disk": data,
            "--out": folder / "encryption.json",
        }
        return subprocess.run([BINARY, "bench", *load, *(f"{flag}={value}" for flag, value in flags.items())]).returncode


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), sys.argv[2:] or LOAD))
