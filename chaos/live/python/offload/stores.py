"""Object stores on loopback for the scenarios of tiered storage, each with explicit keys.

A store has `settings` for `[offload]`, `variables` for the server's environment, and `objects()` for its keys. The clouds are
reached through a `Proxy`, and can also be changed behind the server's back."""

import base64
import hashlib
import hmac
import json
import os
import re
import shutil
import subprocess
import sys
import time
import urllib.parse
from email.utils import formatdate
from pathlib import Path

from offload.gcs_stub import GcsStub
from offload.proxy import Proxy, exchange
from region import free_ports, until

# `.ci/offload` puts them there.
TOOLS = Path(__file__).resolve().parents[4] / "target/offload"
PATH = os.pathsep.join([os.environ["PATH"], str(TOOLS / "seaweedfs/bin"), str(TOOLS / "node_modules/.bin")])
BUCKET = "cold"

# No account of whoever runs the tests is used.
for name in [name for name in os.environ if name.startswith(("AWS_", "AZURE_", "GOOGLE_"))]:
    del os.environ[name]
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
# Part of its key, also if that is percent-encoded.
OWNER_STAMP = "owner"


def launch(program, words, folder, stack, variables=None):
    """Starts a store's server. Ends the scenario as not run if it is not installed."""
    found = shutil.which(program, path=PATH)
    if not found:
        print(f"NOT RUN: there is no {program}; .ci/offload fetches it")
        sys.exit(0)
    with open(folder / "store.log", "wb") as log:
        process = subprocess.Popen([found, *words], cwd=folder, env=os.environ | (variables or {}), stdout=log, stderr=log)
    stack.callback(process.wait)
    stack.callback(process.kill)


def succeeds(request):
    try:
        return request()[0] < 300
    except OSError:
        return False


def uploads(keys):
    """Without the regions' owner stamps and checkpoints, which outlast their topics."""
    return sorted(key for key in keys if OWNER_STAMP not in key and "/.metadata/" not in key)


class Directory:
    proxy = None

    def __init__(self, folder):
        self.root = Path(folder) / BUCKET
        self.root.mkdir(parents=True)
        self.settings, self.variables = {"driver": "filesystem", "bucket": str(self.root)}, {}

    def wait(self):
        return self

    def objects(self):
        walk = os.walk(self.root)
        return uploads(str(Path(parent, name).relative_to(self.root)) for parent, _, names in walk for name in names)


class SeaweedFS:
    """S3, on the address `bind`. Call `wait` before the first use."""

    KEY, SECRET = "meridian-test", "s3-secret-of-the-test"

    def __init__(self, folder, stack, bind="127.0.0.1"):
        folder = Path(folder) / "seaweedfs"
        folder.mkdir()
        # An administrator's PUT would create a missing bucket.
        logins = [
            {"name": key, "credentials": [{"accessKey": key, "secretKey": self.SECRET}], "actions": actions}
            for key, actions in ((self.KEY, ["Admin"]), ("node", ["Read", "Write", "List"]))
        ]
        (folder / "s3.json").write_text(json.dumps({"identities": logins}))
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
        ports = dict(zip(names, free_ports(len(names)), strict=True))
        flags = ports | {"dir": ".", "ip": "127.0.0.1", "s3": "true", "s3.config": "s3.json", "s3.port.iceberg": 0}
        flags |= {"master.telemetry": "false", "master.volumeSizeLimitMB": 256, "volume.max": 100, "volume.minFreeSpace": 0}
        flags |= {"master.electionTimeout": "200ms", "master.heartbeatInterval": "50ms"}
        flags |= {"filer.localSocket": "filer.sock", "s3.localSocket": "s3.sock", "s3.ip.bind": bind}
        launch("weed", ["server", *(f"-{name}={value}" for name, value in flags.items())], folder, stack)
        self.port = ports["s3.port"]
        self.proxy = Proxy(self.port, stack)
        self.settings = {"driver": "aws-s3", "bucket": BUCKET, "endpoint": self.proxy.url}
        self.variables = {"AWS_ACCESS_KEY_ID": "node", "AWS_SECRET_ACCESS_KEY": self.SECRET}
        self.wrong_variables = self.variables | {"AWS_SECRET_ACCESS_KEY": "wrong-secret"}

    def wait(self):
        until("SeaweedFS creates the bucket", lambda: succeeds(lambda: self.request("PUT")), 60)
        until("SeaweedFS stores an object", lambda: succeeds(lambda: self.request("PUT", "first", b"x")), 60)
        self.request("DELETE", "first")
        return self

    def request(self, method, key="", body=b"", query="", headers=None):
        """Status and body of a signed request for an object or, without a key, the bucket."""
        path, now = urllib.parse.quote(f"/{BUCKET}/{key}".rstrip("/")), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        payload = (headers or {}).get("x-amz-content-sha256", "UNSIGNED-PAYLOAD")
        signed = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": payload, "x-amz-date": now}
        lines = [method, path, query, *(f"{name}:{value}" for name, value in signed.items()), "", ";".join(signed)]
        digest = hashlib.sha256("\n".join([*lines, payload]).encode()).hexdigest()
        scope, signature = f"{now[:8]}/us-east-1/s3/aws4_request", f"AWS4{self.SECRET}".encode()
        for text in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"]:
            signature = hmac.digest(signature, text.encode(), "sha256")
        login = f"AWS4-HMAC-SHA256 Credential={self.KEY}/{scope}, SignedHeaders={';'.join(signed)}, Signature={signature.hex()}"
        target = f"{path}?{query}" if query else path
        return exchange(self.port, method, target, signed | {"Authorization": login} | (headers or {}), body)[::2]

    def objects(self):
        status, listing = self.request("GET", query="list-type=2")
        assert status == 200 and b"<IsTruncated>false" in listing, listing
        return uploads(key for key in re.findall("<Key>(.*?)</Key>", listing.decode()) if not key.endswith("/"))


class Azurite:
    """Azure Blob. Call `wait` before the first use."""

    ACCOUNT, SECRET = "meridian", base64.b64encode(b"azure-key-of-the-test").decode()

    def __init__(self, folder, stack):
        folder, self.port = Path(folder) / "azurite", free_ports(1)[0]
        folder.mkdir()
        flags = ["--blobHost", "127.0.0.1", "--blobPort", str(self.port), "--location", ".", "--silent", "--disableTelemetry"]
        launch("azurite-blob", flags, folder, stack, {"AZURITE_ACCOUNTS": f"{self.ACCOUNT}:{self.SECRET}"})
        self.proxy = Proxy(self.port, stack)
        self.settings = {"driver": "azureblob", "bucket": BUCKET, "endpoint": self.proxy.url}
        self.variables = {"AZURE_STORAGE_ACCOUNT": self.ACCOUNT, "AZURE_STORAGE_ACCESS_KEY": self.SECRET}
        self.wrong_variables = self.variables | {"AZURE_STORAGE_ACCESS_KEY": base64.b64encode(b"wrong").decode()}

    def wait(self):
        until("Azurite creates the container", lambda: succeeds(lambda: self.request("PUT")), 120)
        return self

    def request(self, method, **query):
        """Status and body of a signed request for the container."""
        path, query = f"/{self.ACCOUNT}/{BUCKET}", query | {"restype": "container"}
        headers = {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
        lines = [method, *[""] * 11, *(f"{name}:{value}" for name, value in headers.items()), f"/{self.ACCOUNT}{path}"]
        lines += [f"{name}:{value}" for name, value in sorted(query.items())]
        signature = base64.b64encode(hmac.digest(base64.b64decode(self.SECRET), "\n".join(lines).encode(), "sha256"))
        headers["Authorization"] = f"SharedKey {self.ACCOUNT}:{signature.decode()}"
        return exchange(self.port, method, f"{path}?{urllib.parse.urlencode(query)}", headers, b"")[::2]

    def objects(self):
        status, listing = self.request("GET", comp="list")
        assert status == 200, listing
        return uploads(re.findall("<Name>(.*?)</Name>", listing.decode()))


class Google:
    """A stub of Google Cloud Storage, with the key file of a service account."""

    def __init__(self, folder, stack):
        command = ["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]
        key = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        self.SECRET = key.splitlines()[5]

        def key_file(key_id):
            account = {"type": "service_account", "client_email": "test@example.invalid", "private_key": key}
            file = Path(folder) / f"{key_id}.json"
            file.write_text(json.dumps(account | {"private_key_id": key_id}))
            return {"GOOGLE_APPLICATION_CREDENTIALS": str(file)}

        self.stub = GcsStub(BUCKET, "current", stack)
        self.proxy = Proxy(self.stub.port, stack)
        self.settings = {"driver": "google-cloud-storage", "bucket": BUCKET, "endpoint": self.proxy.url}
        self.variables, self.wrong_variables = key_file("current"), key_file("revoked")

    def wait(self):
        return self

    def objects(self):
        return uploads(self.stub.objects)
