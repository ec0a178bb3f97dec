"""Official clients and everyday tools over TLS: with client certificates and tokens, host names verified, certificates replaced
while they are connected; whoever has the wrong port, authority or version hears why and harms nobody."""

import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import urllib.request

import pulsar
from certificates import CLIENT, SERVER, Authority
from doors import Doors
from region import until

TOPIC = "persistent://public/default/sealed"


def exchange(client, topic=TOPIC, name="python"):
    consumer = client.subscribe(topic, name, initial_position=pulsar.InitialPosition.Earliest)
    producer = client.create_producer(topic)
    for size in (1, 100_000, 3_000_000):
        producer.send(bytes(size))
        message = consumer.receive(10_000)
        assert message.data() == bytes(size), size
        consumer.acknowledge(message)
    return producer, consumer


def refused(what, client):
    """A client that cannot log in, or does not trust the server, gets an error and no producer."""
    try:
        client.create_producer(TOPIC)
    except pulsar.PulsarException:
        client.close()
        return
    sys.exit(f"{what} was let in")


def tools(server, authority, app):
    """curl and openssl, as people try a port first."""
    https = f"https://localhost:{server.tls['https']}"
    context = ssl.create_default_context(cafile=authority.certificate)
    request = urllib.request.Request(f"{https}/admin/v2/tenants", headers={"Authorization": f"Bearer {server.token}"})
    with urllib.request.urlopen(request, context=context, timeout=10) as answer:
        assert b"public" in answer.read()
    if shutil.which("curl"):
        trust = ["--cacert", authority.certificate]
        asked = subprocess.run(["curl", "-sS", *trust, "--cert", app[0], "--key", app[1], f"{https}/admin/v2/namespaces/public/default/topics"],
                               capture_output=True, text=True, timeout=20)
        assert "sealed" in asked.stdout, asked
    else:
        print("NOT RUN: the check with curl needs that command", flush=True)
    for version, good in (("-tls1_3", True), ("-tls1_2", True), ("-tls1_1", False)):
        seen = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{server.tls['pulsar_tls']}", version, "-CAfile",
                               authority.certificate, "-verify_return_error"], input="", capture_output=True, text=True, timeout=20)
        assert ("Verify return code: 0 (ok)" in seen.stdout and seen.returncode == 0) == good, (version, seen.stdout, seen.stderr)


def wrong_ports(server):
    """TLS to the plain port and plain words to the TLS port end with a line that names the right one."""
    with socket.create_connection(("127.0.0.1", server.tls["pulsar_tls"]), timeout=10) as plain:
        plain.sendall(b"\x00\x00\x00\x09\x00\x00\x00\x05\x08\x12\x92\x01\x00")
        plain.settimeout(10)
        while plain.recv(4096):
            pass
    with socket.create_connection(("127.0.0.1", server.ports["pulsar"]), timeout=10) as raw:
        try:
            ssl.create_default_context().wrap_socket(raw, server_hostname="localhost")
            sys.exit("the plain port speaks TLS")
        except OSError:
            pass
    until("the log names both mistakes", lambda: len(re.findall(r"(?i)\btls\b", server.logged())) >= 2)


def replaced(server, authority, producer):
    """A new certificate is shown to new connections, and those that are there go on."""
    serial = lambda: ssl.get_server_certificate(("127.0.0.1", server.tls["pulsar_tls"]))
    before = serial()
    fresh = authority.issue("localhost", SERVER, "fresh")
    for new, old in zip(fresh, (server.certificate, server.key)):
        os.replace(new, old)
    until("the new certificate is shown", lambda: serial() != before)
    producer.send(b"still connected")
    with open(server.certificate, "w") as file:
        file.write("-----BEGIN CERTIFICATE-----\nbroken\n")
    until("a broken certificate is named", lambda: os.path.basename(server.certificate) in server.logged())
    assert serial() != before
    producer.send(b"still connected")


def main():
    folder = sys.argv[1]
    authority, stranger = Authority(folder), Authority(folder, "stranger")
    server = Doors(folder, authority, authority.issue("localhost", SERVER))
    server.http("POST", "/admin/v2/namespaces/public/default/permissions/app", ["produce", "consume"])
    app, foreign = authority.issue("app", CLIENT), stranger.issue("admin", CLIENT)
    client = server.sealed(authority, authentication=pulsar.AuthenticationTLS(*app))
    producer, _ = exchange(client)
    exchange(server.sealed(authority, authentication=pulsar.AuthenticationToken(server.token)), TOPIC + "-by-token")
    patience = {"operation_timeout_seconds": 2}
    refused("somebody without credentials", server.sealed(authority, **patience))
    refused("a certificate of another authority",
            server.sealed(authority, authentication=pulsar.AuthenticationTLS(*foreign), **patience))
    refused("a server of an unknown authority",
            server.sealed(stranger, authentication=pulsar.AuthenticationTLS(*app), **patience))
    tools(server, authority, app)
    wrong_ports(server)
    replaced(server, authority, producer)
    server.stop()


main()
os._exit(0)
