"""Qpid Proton with tokens: the choice of the namespace, wrong tokens and missing permissions."""

import os
import sys

from proton import ConnectionException, Message
from proton.utils import LinkDetached
from proton_clients import bodies, connect, send, take_all
from pytest import raises
from services.fixtures import Server, run_checks
from tokens import Keys

ACME, GLOBEX = "acme/orders", "globex/events"
BOTH = ["produce", "consume"]


class SecuredServer(Server):
    def __init__(self, folder):
        self.keys = Keys(folder, "secret")
        super().__init__(folder, "standalone", "--config", self.keys.config(os.path.join(folder, "server.toml")))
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
        permissions_apply_to_links_and_messages,
    ]
    run_checks(checks, [node], node)
