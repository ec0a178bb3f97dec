"""HAProxy with deploy/haproxy/haproxy.cfg starts while a region's name does not resolve, and follows later changes of DNS.

The scenario has its own network, name server and /etc/hosts, so no query leaves it.
"""

import os
import socket
import struct
import subprocess
import sys
import threading
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from geo.kinds import NAMESPACE
from geo.proxied_regions import CONFIG, ProxiedSite, find_haproxy
from geo.witness import PROBE, protect
from region import Region, until

PROXY, HTTP_PORT = "127.0.0.1", 8080
HEADER_BYTES, TYPE_A, CLASS_INTERNET = 12, 1, 1
RESPONSE, NO_SUCH_NAME = 0x8180, 3
# A compressed name that refers to the name in the question.
QUESTION_NAME = 0xC000 | HEADER_BYTES


class NameServer:
    def __init__(self):
        self.addresses = {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(1024)
            self.socket.sendto(self.respond(query), client)

    def respond(self, query):
        labels, offset = [], HEADER_BYTES
        while length := query[offset]:
            labels.append(query[offset + 1 : offset + 1 + length].decode())
            offset += 1 + length
        [record_type] = struct.unpack_from("!H", query, offset + 1)
        question = query[HEADER_BYTES : offset + 5]
        address = self.addresses.get(".".join(labels))
        records = []
        if address and record_type == TYPE_A:
            records.append(struct.pack("!HHHIH", QUESTION_NAME, TYPE_A, CLASS_INTERNET, 1, 4) + socket.inet_aton(address))
        flags = RESPONSE if address else RESPONSE | NO_SUCH_NAME
        return query[:2] + struct.pack("!HHHHH", flags, 1, len(records), 0, 0) + question + b"".join(records)


class Node(Region):
    def __init__(self, folder, name, number, host):
        self.host = host
        super().__init__(folder, name, "--region-number", str(number), "--bind", host)

    def start(self):
        self.ports["http"] = HTTP_PORT
        super().start()


def isolate(folder):
    if "PROXY_NAMES_ISOLATED" not in os.environ:
        unshare = ["unshare", "--net", "--mount", *(["-r"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "ip", "link", "set", "lo", "up"], capture_output=True).returncode:
            print("NOT RUN: needs ip, and a system that allows network and mount namespaces (unshare)")
            sys.exit(0)
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "PROXY_NAMES_ISOLATED": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    files = {"resolv.conf": "nameserver 127.0.0.1\n", "hosts": "127.0.0.1 localhost\n127.0.2.1 west.test\n"}
    for name, text in files.items():
        Path(folder, name).write_text(text)
        subprocess.run(["mount", "--bind", Path(folder, name), f"/etc/{name}"], check=True)


def reaches_primary(proxy):
    assert proxy.poll() is None, "HAProxy has exited"
    try:
        with urllib.request.urlopen(f"http://{PROXY}:{HTTP_PORT}{PROBE}", timeout=5):
            return True
    except OSError:
        return False


def start_site(stack, folder, name, number, host):
    node = Node(folder, name, number, host)
    stack.callback(node.kill)
    return ProxiedSite(name, [node])


def main(folder):
    if not (program := find_haproxy()):
        print("NOT RUN: there is no haproxy; .ci/haproxy fetches it")
        return
    isolate(folder)
    dns = NameServer()
    variables = {"NAMESPACE": NAMESPACE, "EAST_1": "east.test", "WEST_1": "west.test", "PATH": os.environ["PATH"]}
    with ExitStack() as stack:
        east = start_site(stack, folder, "east", 1, "127.0.1.1")
        west = start_site(stack, folder, "west", 2, "127.0.2.1")
        for own, other in ((east, west), (west, east)):
            own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
        protect(west, standbys="east")

        proxy = subprocess.Popen([program, "-f", CONFIG], env=variables)
        stack.callback(proxy.kill)
        until("the proxy reaches the region that only /etc/hosts names", lambda: reaches_primary(proxy))

        west.must("geo", "switchover", "--namespace", NAMESPACE, "--to", "east", "--pause", "9s")
        assert not reaches_primary(proxy)
        dns.addresses["east.test"] = "127.0.1.1"
        until("the proxy finds east once its name resolves", lambda: reaches_primary(proxy))

        east.kill()
        start_site(stack, folder, "east", 1, "127.0.1.2")
        assert not reaches_primary(proxy)
        dns.addresses["east.test"] = "127.0.1.2"
        until("the proxy finds east at its new address", lambda: reaches_primary(proxy))


if __name__ == "__main__":
    main(sys.argv[1])
