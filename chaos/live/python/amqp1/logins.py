"""Qpid Proton with tokens and client certificates: the choice of the namespace, wrong tokens and missing permissions."""

import os
import sys
from contextlib import closing

from certificates import CLIENT, SERVER, Authority
from proton import SSL, ConnectionException, Message, SSLDomain
from proton.utils import BlockingConnection, LinkDetached
from proton_clients import bodies, connect, send, take_all
from pytest import raises
from region import free_ports
from services.fixtures import TIMEOUT, Server, run_checks
from tokens import Keys

ACME, GLOBEX = "acme/orders", "globex/events"
BOTH = ["produce", "consume"]


class SecuredServer(Server):
    def __init__(self, folder):
        self.keys, self.authority = Keys(folder, "secret"), Authority(folder)
        certificate, key = self.authority.issue("server", SERVER)
        config = self.keys.config(os.path.join(folder, "server.toml"))
        with open(config, "a") as file:
            file.write(f'[tls]\ncertificate_file = "{certificate}"\nkey_file = "{key}"\n')
            file.write(f'trust_certs_file = "{self.authority.certificate}"\n')
        [self.tls_port] = free_ports(1)
        super().__init__(folder, "standalone", "--config", config, "--amqp-tls-port", str(self.tls_port))
        self.token = self.keys.token("admin")
        for namespace, role in ((ACME, "alice"), (GLOBEX, "bob")):
            self.http("PUT", f"/admin/v2/tenants/{namespace.split('/')[0]}", {"allowedClusters": ["standalone"]})
            self.http("PUT", f"/admin/v2/namespaces/{namespace}")
            self.grant(namespace, role, BOTH)

    def grant(self, namespace, role, actions):
        self.http("POST", f"/admin/v2/namespaces/{namespace}/permissions/{role}", actions)

    def login(self, user, role, **options):
        return connect(self, user=user, password=f"token:{self.keys.token(role)}", **options)


def the_login_or_the_hostname_names_the_namespace(server):
    with server.login(ACME, "alice") as alice, server.login("bob", "bob", virtual_host=f"vhost:{GLOBEX}") as bob:
        send(alice, "same", "acme")
        send(bob, "same", "globex")
        assert [bodies(take_all(client, "same")) for client in (alice, bob)] == [["acme"], ["globex"]]
    with (
        raises(ConnectionException, match="unauthorized-access"),
        server.login(ACME, "alice", virtual_host=f"vhost:{GLOBEX}") as c,
    ):
        send(c, "same")


def wrong_credentials_are_refused(server):
    for options in ({"user": ACME, "password": "token:wrong"}, {}, {"sasl_enabled": False}):
        with raises(ConnectionException, match="unauthorized-access"), connect(server, **options) as connection:
            send(connection, "same")


def tls_takes_a_token_or_a_client_certificate(server):
    if not SSL.present():
        print("NOT RUN: Qpid Proton lacks TLS; install libssl-dev and pkg-config, then delete .venv and pip's cache")
        return

    def secure(credentials=None, **options):
        domain = SSLDomain(SSLDomain.MODE_CLIENT)
        domain.set_trusted_ca_db(server.authority.certificate)
        domain.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
        if credentials:
            domain.set_credentials(*credentials, None)
        url, host = f"amqps://127.0.0.1:{server.tls_port}", f"vhost:{ACME}"
        return closing(BlockingConnection(url, TIMEOUT, ssl_domain=domain, sni="localhost", virtual_host=host, **options))

    alice, bob = (server.authority.issue(role, CLIENT) for role in ("alice", "bob"))
    for options in (
        {"user": "alice", "password": f"token:{server.keys.token('alice')}"},
        {"credentials": alice, "allowed_mechs": "EXTERNAL"},
        {"credentials": alice, "sasl_enabled": False},
    ):
        with secure(**options) as connection:
            send(connection, "secret", Message("a", user_id=b"alice"))
            assert bodies(take_all(connection, "secret")) == ["a"]
    for credentials in (bob, None):
        with raises(ConnectionException, match="unauthorized-access"), secure(credentials) as connection:
            send(connection, "secret")


def permissions_apply_to_links_and_messages(server):
    server.grant(ACME, "carol", ["consume"])
    with server.login(ACME, "carol") as carol:
        receiver, relay = carol.create_receiver("guarded", name="reader"), carol.create_sender(None)
        for address in ("guarded", "topic://news"):
            with raises(LinkDetached, match="unauthorized-access"):
                carol.create_sender(address)
            assert relay.send(Message(address=address), error_states=[]).remote.condition.name == "amqp:unauthorized-access"
        server.grant(ACME, "carol", ["produce"])
        with raises(LinkDetached, match="unauthorized-access"):
            receiver.receive()
        relay.send(Message(address="guarded", user_id=b"carol"))
        forged = relay.send(Message(address="guarded", user_id=b"alice"), error_states=[])
        assert "user-id" in forged.remote.condition.description


if __name__ == "__main__":
    node = SecuredServer(sys.argv[1])
    checks = [
        the_login_or_the_hostname_names_the_namespace,
        wrong_credentials_are_refused,
        tls_takes_a_token_or_a_client_certificate,
        permissions_apply_to_links_and_messages,
    ]
    run_checks(checks, [node], node)
