"""Backups in a bucket of a real S3 server, MinIO on loopback under TLS, which checks every signature."""

import os
import shutil
import ssl
import subprocess
import sys
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from backups import CLEAN, FOREVER, Operator, furnish, numbered, payloads, publish
from certificates import SERVER, Authority
from region import Region, free_ports, until

# `.ci/s3` puts one there.
PLACES = os.pathsep.join([os.environ["PATH"], str(Path(__file__).resolve().parents[3] / "target/s3/bin")])
KEY, SECRET = "meridian-test", "a/secret+of the test"
MESSAGES = numbered(0, 400, 30_000)
# With those of the large topic, more than one page of a listing.
STRAYS = 1000


def start(program, folder, authority, stack, **settings):
    """A server with the bucket `safe`; it looks for no update and calls nobody."""
    (folder / "data/safe").mkdir(parents=True)
    for made, name in zip(authority.issue("s3", SERVER), ("public.crt", "private.key"), strict=True):
        shutil.copy(made, folder / name)
    trust = ssl.create_default_context(cafile=authority.certificate)
    address = f"127.0.0.1:{free_ports(1)[0]}"
    quiet = {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "HOME": str(folder)}
    variables = CLEAN | quiet | settings | {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET}
    with open(folder / "server.log", "wb") as log:
        command = [program, "server", "--quiet", "--certs-dir", folder, "--address", address, folder / "data"]
        server = subprocess.Popen(command, env=variables, stdout=log, stderr=log)
    stack.callback(server.wait)
    stack.callback(server.kill)

    def is_ready():
        assert server.poll() is None, (folder / "server.log").read_text()
        try:
            return urllib.request.urlopen(f"https://{address}/minio/health/cluster", timeout=5, context=trust).status == 200
        except OSError:
            return False

    until("MinIO is ready", is_ready, 60)
    return f"https://{address}"


def leave_strays(folder):
    """Pieces of a backup that was killed long ago, made as copies of an object that the server has stored."""
    small = min((folder / "data/safe/east/daily/pieces").glob("*/*"), key=lambda one: len(list(one.iterdir())))
    for number in range(STRAYS):
        shutil.copytree(small, small.parent.parent / "20200101T000000Z-00000000" / str(number))


def main():
    program = shutil.which("minio", path=PLACES)
    if not program:
        print("NOT RUN: there is no minio; .ci/s3 fetches it")
        return
    folder = Path(sys.argv[1])
    authority = Authority(folder)
    with ExitStack() as stack:
        endpoint = start(program, folder / "minio", authority, stack)
        region = Region(folder)
        stack.callback(region.kill)
        client = region.client()
        furnish(region, "acme/orders")
        region.http("POST", "/admin/v2/namespaces/acme/orders/retention", FOREVER)
        publish(client, "acme/orders/t", MESSAGES)

        def operator(place="s3://safe/east/daily", **more):
            login = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_CA_BUNDLE": authority.certificate}
            return Operator([region], place, variables={"AWS_ENDPOINT_URL": endpoint} | login | more)

        said = operator(AWS_SECRET_ACCESS_KEY="wrong").refused("SignatureDoesNotMatch", "backup", code=70)
        assert "X-Amz" not in said, said
        operator(AWS_ACCESS_KEY_ID="").refused("no credentials", "backup", code=78)
        operator("s3://absent").refused("NoSuchBucket", "backup", code=70)
        boss = operator()
        first = boss.backup()
        publish(client, "acme/orders/t", [b"more"])
        second = boss.backup()
        assert (first["added"]["messages"], second["added"]["messages"]) == (400, 1)
        leave_strays(folder / "minio")
        boss.restore("--tenant", "acme", "--into", "copy")
        assert payloads(client, "copy/orders/t") == [*MESSAGES, b"more"]
        said = boss.do("prune", "--keep", "1")
        assert f"deleted {first['id']}" in said and f"deleted {STRAYS + 1} files" in said, said
        assert operator("s3://safe/east").states() == [] and boss.states() == ["finished"]

        (folder / "secret").write_text(f"\ufeff{SECRET}\r\n")
        flags = ("--s3-endpoint", endpoint, "--s3-access-key-id", KEY, "--s3-secret-file", str(folder / "secret"))
        assert "whole: 401 messages" in Operator([region], boss.place).do(
            "verify", *flags, "--s3-trust-certs", authority.certificate
        )
        client.close()


if __name__ == "__main__":
    main()
