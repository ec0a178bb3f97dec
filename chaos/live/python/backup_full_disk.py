"""A backup that fills its disk says so, takes its pieces away again, and leaves the earlier one whole."""

import os
import subprocess
import sys

import disks
from backups import FOREVER, Operator, files, furnish, numbered, publish
from region import Region


def main():
    disks.enter_own_mounts()
    disk = os.path.join(sys.argv[1], "disk")
    os.makedirs(disk)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=12M", "tmpfs", disk], check=True)
    region = Region(sys.argv[1])
    try:
        client, operator = region.client(), Operator([region], disk)
        furnish(region, "acme/orders")
        region.http("POST", "/admin/v2/namespaces/acme/orders/retention", FOREVER)
        publish(client, "acme/orders/t", numbered(0, 10))
        operator.backup()
        before = files(disk)
        publish(client, "acme/orders/t", numbered(10, 210, 100_000))
        said = operator.refused("No space left", "backup", code=70)
        assert "free some space" in said and "No backup was made" in said, said
        assert files(disk) == before
        assert "whole: 10 messages" in operator.do("verify")
        subprocess.run(["mount", "-o", "remount,size=32M", disk], check=True)
        assert operator.backup()["added"]["messages"] == 200
        client.close()
    finally:
        region.kill()


if __name__ == "__main__":
    main()
