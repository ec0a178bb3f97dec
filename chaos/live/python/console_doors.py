"""What the console's server side lets through, under TLS and without a browser: files, other nodes, and a switchover."""

import http.client
import json
import ssl
import sys

from certificates import SERVER, Authority
from cluster import Cluster
from region import free_ports, parse, until
from tokens import Keys

CONSOLE = "admin/v2/meridian/console"
JSON = {"Content-Type": "application/json"}


class Secure(Cluster):
    """Each node has an HTTPS port. The last one is not told who vouches for the others."""

    def __init__(self, folder, authority, extra):
        self.authority, self.https = authority, free_ports(3)
        self.certificate, self.key = authority.issue("localhost", SERVER)
        super().__init__(folder, extra=extra)

    def config(self, index, ports):
        tls = {"https_port": self.https[index], "certificate_file": self.certificate, "key_file": self.key}
        if index < 2:
            tls["server_trust_certs_file"] = self.authority.certificate
        return super().config(index, ports) + "[tls]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in tls.items())

    def ask(self, path, headers, method="GET", body=None, index=0):
        context = ssl.create_default_context(cafile=self.authority.certificate)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        connection = http.client.HTTPSConnection("127.0.0.1", self.https[index], context=context, timeout=30)
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return answer.status, parse(answer.read()), answer.headers


def check_files(cluster):
    status, page, headers = cluster.ask("/ui/", {})
    policy = headers["Content-Security-Policy"]
    assert status == 200 and "app.js" in page and "default-src 'none'" in policy and "unsafe" not in policy, (status, headers)
    assert cluster.ask("/ui/app.js", {"If-None-Match": headers["ETag"]})[0] == 304
    for path in ("/ui/../Cargo.toml", "/ui/../package.json", "/ui/src/app.js"):
        assert cluster.ask(path, {})[0] == 404, path


def check_other_nodes(cluster, keys):
    admin, stranger = ({**JSON, "Authorization": f"Bearer {keys.token(role)}"} for role in ("admin", "stranger"))
    told = lambda index=0: cluster.ask(f"/{CONSOLE}/nodes", admin, index=index)[1]  # noqa: E731
    until("all nodes are up", lambda: all([node["isUp"] for node in told(at)["nodes"]] == [True] * 3 for at in range(3)))
    assert all(node["url"].startswith("https://") for node in told()["nodes"]), told()
    other = told(1)["here"]
    there = f"/ui/api/nodes/{other}"
    assert cluster.ask(f"{there}/{CONSOLE}/nodes", admin)[1]["here"] == other
    disk = cluster.ask(f"{there}/ui/api/health", admin)[1]["disk"]
    assert 0 < disk["usage"] <= disk["limit"], disk
    move = json.dumps({"namespace": "public/default", "to": "east", "dryRun": False})
    for wanted, words, *request in (
        (401, "", f"{there}/{CONSOLE}/nodes", JSON),
        (401, "super user", f"{there}/{CONSOLE}/figures", stranger),
        (401, "super user", "/ui/api/health", stranger),
        (401, "", "/ui/api/switchover", JSON, "POST", move),
        (401, "", "/ui/api/failover", JSON, "POST", move),
        (412, "stranger", "/ui/api/failover", stranger, "POST", move),
        (412, "stranger", "/ui/api/readiness", stranger, "POST", '{"namespace": "public/default", "to": "east"}'),
        (412, "stranger", "/ui/api/switchover", stranger, "POST", move),
        (400, "dryRun", "/ui/api/switchover", admin, "POST", '{"namespace": "public/default", "to": "east"}'),
        (415, "Content-Type", "/ui/api/switchover", {**admin, "Content-Type": "text/plain"}, "POST", move),
        (415, "Content-Type", f"{there}/{CONSOLE}/nodes", {"Authorization": admin["Authorization"]}),
        (403, "proxy", f"{there}/{CONSOLE}/nodes", {**admin, "X-Original-Principal": "stranger"}),
        (404, "no node 99", f"/ui/api/nodes/99/{CONSOLE}/nodes", admin),
        (404, "by its number", f"/ui/api/nodes/127.0.0.1:{cluster.https[1]}/{CONSOLE}/nodes", admin),
        (404, "passed on", f"{there}{there}/{CONSOLE}/nodes", admin),
        (502, "server_trust_certs_file", f"{there}/{CONSOLE}/nodes", admin, "GET", None, 2),
    ):
        status, answer, _ = cluster.ask(*request)
        assert status == wanted and words in answer["reason"], (request[0], status, answer)


def main():
    folder = sys.argv[1]
    keys = Keys(folder, "secret")
    with open(keys.config(f"{folder}/auth.toml")) as file:
        cluster = Secure(folder, Authority(folder), file.read())
    try:
        check_files(cluster)
        check_other_nodes(cluster, keys)
    finally:
        for node in cluster.nodes:
            node.kill()


main()
