"""Uploads to S3 have the configured checksum and encryption, and a table in Azure names the account that has its files."""

import os
from contextlib import ExitStack
from typing import Any
from unittest.mock import patch

from connectors.fixture import Connectors
from fixture import FOLDER, Tables, Worker, eventually, run_checks
from offload.proxy import error, serve
from offload.stores import BUCKET, Azurite
from region import Region


def start(stack: ExitStack, name: str, variables: dict[str, str], *flags: str) -> Tables:
    node = Region(FOLDER, name)
    stack.callback(node.kill)
    with patch.dict(os.environ, variables):
        stack.callback(Worker(f"{name}-worker", [node], *flags).kill)
    tables = Tables(node)
    stack.callback(tables.client.close)
    eventually(lambda: tables.ask("GET", "")[0], 200)
    return tables


def upload_headers(stack: ExitStack) -> None:
    uploads = {}

    def respond(request: Any, _: bytes) -> Any:
        if request.command != "PUT":
            return error(404, "NoSuchKey")
        encryption = [request.headers[f"x-amz-server-side-encryption{end}"] for end in ("", "-aws-kms-key-id")]
        checksums = [kind for kind in ("sha256", "crc64nvme") if f"x-amz-checksum-{kind}" in request.headers]
        uploads[request.path.split("/")[1]] = encryption + checksums
        return error(403, "AccessDenied")

    address, keys = f"127.0.0.1:{serve(respond, stack)}", {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
    flags = "--tables=s3://lake", f"--tables-endpoint=http://{address}", f"--allow-net=public={address}"
    tables = start(stack, "s3", keys, *flags, "--tables-checksum=off", "--tables-sse-kms-key-id=alias/lake")
    tables.admin("PUT", "t")
    eventually(lambda: "AccessDenied" in str(tables.node.ask("PUT", tables.route("t"), {})), True)
    sinks = Connectors(tables.node, "sink")
    stack.callback(sinks.client.close)
    settings = {"bucket": "sink", "endpoint": f"http://{address}", "accessKeyId": "own-key", "secretAccessKey": "own-secret"}
    response = sinks.submit("out", "object-store", configs=settings | {"sse": "aes256", "checksum": "crc64nvme"})
    assert uploads == {"lake": ["aws:kms", "alias/lake"], "sink": ["AES256", None, "crc64nvme"]}, (uploads, response)


def azure_account(stack: ExitStack) -> None:
    store = Azurite(FOLDER, stack).wait()
    for named, variables in ((store.ACCOUNT, {"AZURE_STORAGE_ACCESS_KEY": store.SECRET}), ("other", store.variables)):
        flags = f"--tables=abfss://{BUCKET}@{named}.dfs.localhost/lake", f"--tables-endpoint={store.proxy.url}"
        tables = start(stack, named, variables, *flags)
        assert tables.enable("t")["location"].startswith(f"abfss://{BUCKET}@{store.ACCOUNT}.dfs.localhost/lake/")
        tables.send("t", range(3))
        tables.wait_for("t", rows=3, state="running")
        assert ("another Azure account" in (FOLDER / f"{named}-worker.log").read_text()) == (named == "other")


if __name__ == "__main__":
    with ExitStack() as exits:
        run_checks([upload_headers, azure_account], exits)
