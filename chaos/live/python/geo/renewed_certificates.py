"""Region certificates expire, and the CA is replaced, while clients use a region of three nodes with a standby and a witness."""

import hashlib
import json
import re
import shutil
import ssl
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from urllib.request import urlopen

from certificates import openssl
from cluster import Cluster
from geo.kinds import NAMESPACE
from geo.witness import Witness
from members import up
from region import Region, run, until
from traffic import Traffic

# Long enough to start and connect everything on a busy machine.
LIFETIME_S = 60
PAUSE_MAX_S = 5
OPENSSL_CONFIG = """[ca]
default_ca = own
[own]
database = {folder}/index
new_certs_dir = {folder}
rand_serial = yes
default_md = sha256
policy = names
[names]
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = keyCertSign
[node]
subjectAltName = DNS:{host}
extendedKeyUsage = serverAuth, clientAuth
"""


def write_identity(directory, region, end):
    """The CA and the certificate both expire at `end`. The keys are RSA in PKCS #1, like those of the Helm chart."""
    scratch = directory.with_name("openssl-" + region)
    for folder in (directory, scratch):
        folder.mkdir(parents=True)
    host = f"r-{hashlib.sha256(region.encode()).hexdigest()[:32]}.region.meridian"
    (scratch / "config").write_text(OPENSSL_CONFIG.format(folder=scratch, host=host))
    (scratch / "index").touch()
    signing = ("ca", "-batch", "-notext", "-config", scratch / "config", "-keyfile", directory / "ca-key.pem")
    dates = ("-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(end)))
    for kind, key, certificate, issuer in (
        ("authority", "ca-key.pem", "ca.pem", ("-selfsign",)),
        ("node", "key.pem", "cert.pem", ("-cert", directory / "ca.pem")),
    ):
        openssl("genrsa", "-traditional", "-out", directory / key, "2048")
        openssl("req", "-new", "-key", directory / key, "-subj", f"/CN={region} {kind}", "-out", scratch / "request")
        openssl(*signing, *issuer, *dates, "-extensions", kind, "-in", scratch / "request", "-out", directory / certificate)


class East(Cluster):
    """Each node has its own copy of the identity, and the last one lacks the CA's key."""

    def config(self, index, ports):
        self.copy_files(index)
        return super().config(index, ports).replace(self.identity, f"{self.identity}-{index}")

    def copy_files(self, index):
        hidden = shutil.ignore_patterns("ca-key.pem") if index == 2 else None
        shutil.copytree(self.identity, f"{self.identity}-{index}", ignore=hidden, dirs_exist_ok=True)


def url(node):
    return f"http://127.0.0.1:{node.ports['http']}"


def must(*words):
    code, out, error = run(*map(str, words))
    assert code == 0, (words, code, out, error)
    return out


def certificate_end(node):
    with urlopen(f"{url(node)}/metrics?nodeOnly=true", timeout=30) as response:
        found = re.search(r'meridian_certificate_end_seconds\{.*certificate="region".*\} (\S+)', response.read().decode())
    return float(found[1]) if found else 0


def authorities(pem):
    return re.findall(r"(?s)-----BEGIN.*?END CERTIFICATE-----", pem)


class World:
    def __init__(self, folder, stack):
        self.end = int(time.time()) + LIFETIME_S
        self.identities = {"east": folder / "east-identity"} | {name: folder / name / "identity" for name in ("west", "witness")}
        for name, directory in self.identities.items():
            write_identity(directory, name, self.end)
        self.east = East(folder)
        stack.callback(self.east.stop)
        self.west = Region(folder, "west", "--region-number", "2")
        stack.callback(self.west.kill)
        self.witness = Witness(folder)
        stack.callback(self.witness.kill)
        self.members = {"east": self.east.nodes[0], "west": self.west, "witness": self.witness}

        fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert((self.identities["witness"] / "ca.pem").read_text())).hexdigest()
        self.geo("connect", "--peer-admin-url", url(self.west))
        self.geo("add-witness", "--url", self.witness.url, "--trust", fingerprint)
        self.geo("protect", "--namespace", NAMESPACE, "--primary", "east", "--standby", "west")

    def geo(self, *words):
        return must("geo", *words, "--admin-url", url(self.east.nodes[0]))

    def renew(self, name, *flags):
        must("identity", "renew", "--region", name, "--out", self.identities[name], *flags)

    def copy_to(self, index):
        node = self.east.nodes[index]
        reloads = node.logged().count("new certificate")
        self.east.copy_files(index)
        until(f"node {index} has loaded the files", lambda: node.logged().count("new certificate") > reloads)

    def await_trust(self, name, count):
        """Every record of a region or witness, also its own, has exactly the CAs of its files."""
        expected = authorities((self.identities[name] / "ca.pem").read_text())
        assert len(expected) == count, expected
        for member in self.members.values():

            def is_current(member=member):
                return authorities(member.http("GET", f"/admin/v2/clusters/{name}")["replicatorTrust"]) == expected

            until(f"{member.name} trusts the {count} CAs of {name}", is_current)

    def restart(self, *servers):
        """Only new connections check certificates."""
        for server in servers:
            server.stop()
            server.start()
            until("east has all its nodes", lambda: all(len(up(node)) == 3 for node in self.east.nodes))
            until("the regions and the witness are connected", self.is_connected)

    def is_connected(self):
        status = self.west.http("GET", "/admin/v2/meridian/geo/status")["regions"]["east"]["connection"]
        links = self.witness.http("GET", "/admin/v2/meridian/geo/failover")["regions"]
        return status["isUp"] and all(links[name]["isUp"] for name in ("east", "west"))

    def disconnections(self):
        return sum(server.logged().count("is disconnected") for server in (self.west, self.witness))


def certificates_expire(world, traffic):
    since, disconnections = time.monotonic(), world.disconnections()
    *with_key, without_key = world.east.nodes
    for node in (*with_key, world.west, world.witness):
        until(f"{node.name} has renewed its certificate", lambda node=node: certificate_end(node) > world.end, LIFETIME_S)
    assert time.time() < world.end and certificate_end(without_key) == world.end
    assert "as a readable ca-key.pem" in without_key.logged()
    report = run("doctor", "--running", "--admin-url", url(without_key))[1]
    assert re.search(r"the region's certificate on node \d expires", report), report

    world.renew("east")
    world.copy_to(2)
    until("the first certificates and CAs have expired", lambda: time.time() > world.end + 1, LIFETIME_S)
    assert traffic.longest_gap(since) < PAUSE_MAX_S and world.disconnections() == disconnections
    # All but the last node of east start with expired files.
    world.restart(*world.east.nodes, world.west, world.witness)


def nodes_get_a_new_ca_at_different_times(world, traffic):
    since, disconnections = time.monotonic(), world.disconnections()
    for name in world.identities:
        world.renew(name, "--new-ca")
    world.copy_to(0)
    for name in world.identities:
        world.await_trust(name, 2)
    assert traffic.longest_gap(since) < PAUSE_MAX_S and world.disconnections() == disconnections

    # A node with the former files, and one with the new ones.
    world.restart(world.east.nodes[1], world.east.nodes[0])
    world.copy_to(1)
    world.copy_to(2)
    world.await_trust("east", 2)


def the_former_ca_is_dropped(world, traffic):
    since = time.monotonic()
    for name in world.identities:
        world.renew(name, "--drop-former-ca")
    for index in range(3):
        world.copy_to(index)
    for name in world.identities:
        world.await_trust(name, 1)
    assert traffic.longest_gap(since) < PAUSE_MAX_S
    world.restart(world.east.nodes[2], world.west)
    assert json.loads(world.geo("connect", "--peer-admin-url", url(world.west), "-o", "json"))["changes"] == []


def a_disconnected_witness_misses_both_steps(world, _traffic):
    world.witness.stop()
    for flag in ("--new-ca", "--drop-former-ca"):
        world.renew("west", flag)
    world.west.stop()
    world.west.start()
    world.witness.start()
    world.await_trust("west", 1)


def main(folder):
    with ExitStack() as stack:
        world = World(folder, stack)
        traffic = Traffic(world.east.url(), f"persistent://{NAMESPACE}/orders", per_second=50)
        stack.callback(traffic.client.close)
        for check in (
            certificates_expire,
            nodes_get_a_new_ca_at_different_times,
            the_former_ca_is_dropped,
            a_disconnected_witness_misses_both_steps,
        ):
            check(world, traffic)
            print(f"{check.__name__}: passed", flush=True)
        traffic.finish(until)
        assert not traffic.refused and len(traffic.stored) == traffic.sent, (traffic.refused, traffic.sent)
        until("west has every message", lambda: run("geo", "verify", "--admin-url", url(world.east.nodes[0]))[0] == 0)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
