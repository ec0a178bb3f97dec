"""A single node gets a second disk and a metadata directory. One disk fills, and then disappears; no message is lost."""

import os
import subprocess
import sys
from pathlib import Path

from disks import enter_own_mounts
from region import Region, run, until
from storage.disk_layout import disks, states
from storage.receipts import Receipts

OLDEST = os.environ.get("MERIDIAN_OLDEST_BIN", "")


def check_old_version(node):
    if not os.path.exists(OLDEST):
        print("NOT RUN: the refusal by the oldest version; `cargo xtask oldest` builds it")
        return
    ports = [f"--{name}-port=0" for name in node.ports]
    command = [OLDEST, "server", "--data", node.folder, "--region", node.name, *ports]
    old = subprocess.run(command, capture_output=True, text=True, timeout=30)
    assert old.returncode == 70 and "new-layout" in old.stderr, old
    assert '"format":10' in Path(node.folder, "format.json").read_text()


def check_full_disk(node, receipts, volume):
    receipts.publish()
    assert all(disk["ledgers"] > 0 for disk in disks(node)), disks(node)
    node.freeze()  # It may be allocating its next file.
    with open(volume / "ballast", "wb") as ballast:
        space = os.statvfs(volume)
        os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (1 << 20))
    node.thaw()
    until("the disk is full", lambda: states(node) == ["online", "full"])
    receipts.verify()


def main(out):
    volume, data = out / "volume", out / "standalone"
    for path in (volume, data):
        path.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=512m", "tmpfs", path], check=True)
    node = Region(str(out), logs=str(out))
    receipts = Receipts(node)
    receipts.verify()
    assert [disk["id"] for disk in disks(node)] == [None] and not (data / "disks.json").exists()
    node.kill()

    node.flags = [f"--log-dir={data}/log", f"--log-dir={volume}/log"]
    node.start()
    check_full_disk(node, receipts, volume)
    node.kill()
    check_old_version(node)

    node.flags = [*reversed(node.flags), f"--metadata-dir={out}/raft"]
    node.start()
    receipts.verify()
    assert not any((data / "meta").iterdir())

    # Without replicas the node exits, and waits for the disk.
    lost = disks(node)[0]["id"]
    (volume / "log").rename(volume / "away")
    assert node.process.wait(60) == 70
    for command in ("server", "doctor"):
        code, report, error = run(command, "--data", node.folder, *node.flags, *(f"--{name}-port=0" for name in node.ports))
        assert code != 0 and lost in report + error, (code, report, error)
    node.flags[0] = f"--log-dir={volume}/away"
    node.start()
    receipts.verify()
    node.stop()


if __name__ == "__main__":
    enter_own_mounts()
    main(Path(sys.argv[1]).resolve())
    os._exit(0)
