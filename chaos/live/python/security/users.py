"""A tenant's admin manages users on three nodes. Their secrets work with every protocol, only in that tenant, until they end."""

import hashlib
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from http.client import IncompleteRead
from pathlib import Path

import pulsar
from confluent_kafka import KafkaError
from confluent_kafka.admin import NewTopic
from geo.links import ThreeNodes
from kafka.kafka_clients import Clients, error_code, run_checks, values
from region import until
from security.protocol_logins import (
    CLOSE_SECONDS,
    LOGINS,
    MECHANISMS,
    NAMESPACE,
    USERS,
    Sasl,
    Unauthorized,
    assert_open,
    assert_refused,
    await_closed,
    cli,
    grant,
    log_in,
    must,
)
from tokens import Keys
from wire import AUTHORIZATION_ERROR

FOREIGN = "other/orders"
# The server's settings and the other tenant name this role.
NAMESAKE = "acme.namesake"
PREALLOCATED = bytes(1 << 16)


class SecureCluster(ThreeNodes):
    def __init__(self, folder):
        self.keys, self.secrets = Keys(folder, "secret"), []
        config = self.keys.config(Path(folder, "auth.toml"), super_user_roles=["admin", NAMESAKE])
        super().__init__(folder, extra=config.read_text())
        self.boss, admin = self.keys.token("boss"), self.keys.token("admin")
        for node in self.nodes:
            node.token = admin
        for namespace, role in ((NAMESPACE, "boss"), (FOREIGN, NAMESAKE)):
            self.http("PUT", f"/admin/v2/tenants/{namespace.split('/')[0]}", {"allowedClusters": ["east"], "adminRoles": [role]})
            self.http("PUT", f"/admin/v2/namespaces/{namespace}")

    def user(self, *words):
        return json.loads(must(self.any(), "user", *words, "--tenant", "acme", "-o", "json", token=self.boss))

    def issue(self, *words):
        user = self.user(*words)
        self.secrets.append(user["secret"])
        return user["role"], user["secret"]

    def create(self, name):
        grant(self, f"acme.{name}")
        return self.issue("create", name)

    def kafka(self, mechanism, user, secret):
        login = {"sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": secret}
        return Clients(self.any().ports["kafka"], settings={"security.protocol": "SASL_PLAINTEXT", **login})


def new_secret_works_at_once_on_every_node(cluster):
    role, secret = cluster.create("billing")
    assert role == "acme.billing"
    log_in(cluster.nodes, role, secret)
    assert_refused(cluster.nodes[:1], role, secret[:-8] + "0" * 8)
    until("the use is listed", lambda: cluster.http("GET", f"{USERS}/billing")["lastUsedAt"])
    assert [user["createdBy"] for user in cluster.user("list") if user["role"] == role] == ["boss"]


def official_clients_publish(cluster):
    role, secret = cluster.create("official")
    for login in (pulsar.AuthenticationToken(secret), pulsar.AuthenticationBasic(role, secret)):
        with closing(cluster.client(authentication=login)) as client:
            client.create_producer(f"persistent://{NAMESPACE}/web").send(b"hello")
    for offset, mechanism in enumerate(MECHANISMS):
        assert cluster.kafka(mechanism, f"{role}@{NAMESPACE}", secret).send("records", values(1)) == [offset]


def end_of_overlap_closes_connections(cluster):
    first, second = cluster.create("rotated"), cluster.issue("rotate", "rotated", "--overlap", "1h")
    earlier = [log_in(cluster.nodes, *login) for login in (first, second)]
    for connections in earlier:
        assert_open(connections)
    # A second rotation shortens the overlap, so the logins above have no deadline.
    newest = cluster.issue("rotate", "rotated", "--overlap", "2s")
    deadline = time.monotonic() + 2 + CLOSE_SECONDS
    kept = log_in(cluster.nodes[:1], *newest)
    for connections in earlier:
        await_closed(connections, deadline - time.monotonic())
    assert_refused(cluster.nodes, *second)
    assert_open(kept)


def deletion_closes_connections(cluster):
    role, secret = cluster.create("leaver")
    connections, topic = log_in(cluster.nodes, role, secret), f"persistent://{NAMESPACE}/quiet"
    owner, path = cluster.owner(topic), f"/topics/persistent/{NAMESPACE}/quiet/subscription/app?wait=25"
    owner.http("PUT", f"/admin/v2/persistent/{NAMESPACE}/quiet/subscription/app")
    with ThreadPoolExecutor(1) as pool:
        stream = pool.submit(owner.ask, "GET", path, token=secret)
        until("the HTTP consumer waits", lambda: owner.stats(topic)["subscriptions"]["app"]["consumers"])
        connections["HTTP consumer"] = stream.running
        assert_open(connections)
        cluster.user("delete", "leaver")
        await_closed(connections)
    assert isinstance(stream.exception(), IncompleteRead), "the stream must not end as if it were complete"
    assert_refused(cluster.nodes, role, secret)
    cluster.create("leaver")
    assert_refused(cluster.nodes[:1], role, secret)


def user_has_nothing_in_another_tenant(cluster):
    (role, secret), node = cluster.create("namesake"), cluster.any()
    grant(cluster, role, FOREIGN)
    names = [name for name in LOGINS if not name.startswith(("Pulsar", "Kafka"))]
    assert_refused(cluster.nodes, role, secret, names, FOREIGN, Unauthorized)
    assert node.raw().log_in(secret).ask("lookup", topic=f"persistent://{FOREIGN}/web")[1]["error"] == AUTHORIZATION_ERROR
    kafka = cluster.kafka("SCRAM-SHA-256", f"{role}@{FOREIGN}", secret)
    assert error_code(kafka.admin.create_topics([NewTopic("new", 1)])) == KafkaError.TOPIC_AUTHORIZATION_FAILED
    signed = cluster.keys.token(role)
    for path in ("tenants", "tenants/other", f"persistent/{FOREIGN}", "meridian/users/other", "meridian/users/acme"):
        # As in Pulsar, a route for super users denies with 401.
        status = 401 if path == "tenants" else 403
        responses = [node.ask("GET", f"/admin/v2/{path}", token=token) for token in (signed, secret)]
        assert [code for code, _ in responses] == [200, status], (path, responses)
    code, _, error = cli(node, "user", "create", "--tenant", "other", "app", token=cluster.boss)
    assert code != 0 and "manage the users of" in error, error


def user_cannot_end_transaction_of_its_namesake(cluster):
    role, secret = cluster.create("payer")
    coordinator = cluster.owner("persistent://pulsar/system/transaction_coordinator_assign-partition-0")
    owner, user = (coordinator.raw().log_in(token) for token in (cluster.keys.token(role), secret))
    owner.ask("tc_connect", tc_id=0)
    begun = owner.ask("new_txn")[1]
    abort = {"least": begun["least"], "most": begun["most"], "action": 1}
    assert ["error" in client.ask("end_txn", **abort)[1] for client in (user, owner)] == [True, False]


def scram_does_not_reveal_which_users_exist(cluster):
    def count_salts(role):
        challenges = (Sasl(node.ports["kafka"], one).step(f"n,,n={role},r=x") for node in cluster.nodes for one in MECHANISMS[1:])
        return len({challenge.split(",")[1] for challenge in challenges})

    assert count_salts(cluster.create("known")[0]) == count_salts("acme.unknown")


def changes_survive_kill_of_all_nodes(cluster):
    replaced, deleted = cluster.create("survivor"), cluster.create("deleted")
    current = cluster.issue("rotate", "survivor", "--overlap", "0")
    cluster.user("delete", "deleted")
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    assert_refused(cluster.nodes, *replaced)
    assert_refused(cluster.nodes, *deleted)
    log_in(cluster.nodes, *current)


def no_file_has_a_secret(cluster):
    def read(pattern):
        contents = {}
        for path in Path(cluster.folder).rglob(pattern):
            with suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
                blocks = iter(partial(file.read, len(PREALLOCATED)), b"")
                contents[path] = b"".join(block for block in blocks if block != PREALLOCATED)
        return contents

    role, secret = cluster.create("swapped")
    assert_refused(cluster.nodes[:1], secret, role)
    cluster.create("last")
    until("the audit log is written", lambda: any(b"/users/acme/last" in content for content in read("audit/*").values()))
    files, random_parts = read("*"), [secret.rsplit("_", 1)[1].encode() for secret in cluster.secrets]
    assert any(hashlib.sha256(secret.encode()).hexdigest().encode() in content for content in files.values()), (
        "no readable record"
    )
    found = [path for path, content in files.items() if any(part in content for part in random_parts)]
    assert not found, found


if __name__ == "__main__":
    region = SecureCluster(sys.argv[1])
    checks = [
        new_secret_works_at_once_on_every_node,
        official_clients_publish,
        end_of_overlap_closes_connections,
        deletion_closes_connections,
        user_has_nothing_in_another_tenant,
        user_cannot_end_transaction_of_its_namesake,
        scram_does_not_reveal_which_users_exist,
        changes_survive_kill_of_all_nodes,
        no_file_has_a_secret,
    ]
    run_checks(checks, region.nodes, region)
