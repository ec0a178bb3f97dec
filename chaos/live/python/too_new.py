"""A data folder and a node of a later version are refused by name: the folder stays as it is, and the region goes on."""

import hashlib
import json
import socket
import ssl
import struct
import sys
from pathlib import Path

from cluster import Cluster
from region import run, until

OPENING, REFUSED = 1, 3


def contents(data):
    files = (path for path in data.rglob("*") if path.is_file())
    return {path: hashlib.file_digest(path.open("rb"), "sha1").digest() for path in files}


def check_peer(cluster):
    node, identity = cluster.nodes[0], Path(cluster.identity)
    context = ssl.create_default_context(cafile=identity / "ca.pem")
    context.check_hostname, context.verify_flags = False, ssl.VERIFY_DEFAULT
    context.load_cert_chain(identity / "cert.pem", identity / "key.pem")
    context.set_alpn_protocols(["meridian-peer/1"])
    opening = json.dumps({"version": 2, "lane": {"later": 1}, "hello": {"address": "later.example:6655"}}).encode()
    with context.wrap_socket(socket.create_connection((node.host, node.ports["peer"]), timeout=30)) as connection:
        connection.sendall(struct.pack(">IB", 1 + len(opening), OPENING) + opening)
        answer = connection.makefile("rb")
        length, kind = struct.unpack(">IB", answer.read(5))
        reason = answer.read(length - 1).decode()
    assert kind == REFUSED and "later.example:6655 speaks version 2" in reason and "speaks 1" in reason, (kind, reason)
    until("the region goes on", lambda: node.ask("GET", "/admin/v2/brokers/health")[0] == 200)


def check_folder(node):
    data, own = Path(node.folder) / "data", run("--version")[1].split()[1]
    node.stop()
    written = (data / "format.json").read_text()
    mark = json.loads(written)
    newest = max(int(path.name.split("-")[1]) for path in Path(__file__).resolve().parents[1].glob("data-folders/format-*"))
    assert mark == {"format": 3, "version": own}, f"{mark}: the mark stays at 3 until data_format is raised"
    (data / "format.json").write_text(json.dumps({"format": newest + 1, "version": "9.1.0"}))
    before = contents(data)
    code, out, error = run("server", "--config", node.config)
    assert code == 78 and not out, (code, out, error)
    assert f"has format {newest + 1}, written by Meridian 9.1.0, and this is Meridian {own}" in error, error
    assert contents(data) == before
    (data / "format.json").write_text(written)
    node.start()


def main(folder):
    cluster = Cluster(folder)
    try:
        check_peer(cluster)
        check_folder(cluster.nodes[2])
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
