"""Logins with SCRAM and with client certificates: the namespace that they select, admin requests, and wrong credentials."""

import subprocess
import sys
from pathlib import Path

from certificates import CLIENT, SERVER, Authority
from confluent_kafka import KafkaError
from confluent_kafka.admin import NewTopic
from java_client import FAST_START
from java_clients import KAFKA_CLASSES
from kafka_clients import Clients, KafkaServer, error_code, run_checks, values
from region import run, until
from tokens import Keys

ACME = "acme/orders"
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512")
# SCRAM escapes the comma and the equals sign.
BOSS, PASSWORD = "cn=boss,o=acme", "s3cret: x"


class PasswordServer(KafkaServer):
    def __init__(self, folder):
        self.keys, self.authority = Keys(folder, "secret"), Authority(folder)
        users = Path(folder, "users.htpasswd")
        users.write_text("".join(run("password", user, stdin=f"{PASSWORD}\r\n")[1] for user in (BOSS, "alice")))
        certificate, key = self.authority.issue("server", SERVER)
        config = self.keys.config(str(Path(folder, "server.toml")), basic_auth_conf=str(users))
        with open(config, "a") as file:
            file.write(f'[tls]\ncertificate_file = "{certificate}"\nkey_file = "{key}"\n')
            file.write(f'trust_certs_file = "{self.authority.certificate}"\n')
        super().__init__(folder, "standalone", "--config", config, "--kafka-tls-port", "0")
        self.token = self.keys.token("admin")
        self.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"], "adminRoles": [BOSS, "app"]})
        self.http("PUT", f"/admin/v2/namespaces/{ACME}")
        for role in ("alice", "app"):
            self.http("POST", f"/admin/v2/namespaces/public/default/permissions/{role}", ["produce", "consume"])

    def clients(self, settings):
        if not settings["security.protocol"].endswith("SSL"):
            return Clients(self.ports["kafka"], settings=settings)
        port = int(self.ready["kafka_tls"].rsplit(":", 1)[1])
        return Clients(port, settings={"ssl.ca.location": self.authority.certificate, **settings})

    def has_topic(self, namespace, topic):
        return f"persistent://{namespace}/{topic}" in self.http("GET", f"/admin/v2/persistent/{namespace}/partitioned")


def sasl(mechanism, user, password=PASSWORD, protocol="SASL_PLAINTEXT"):
    return {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password}


def assert_refused(server, settings):
    errors = []
    producer = server.clients({**settings, "error_cb": errors.append, "log_level": 2}).producer()

    def has_failed():
        producer.poll(0)
        return any(error.code() == KafkaError._AUTHENTICATION for error in errors)

    until(f"the login fails: {settings}", has_failed)


def one_password_serves_every_mechanism(server):
    for mechanism, protocol in zip((*MECHANISMS, "PLAIN"), ("SASL_PLAINTEXT", "SASL_SSL", "SASL_SSL"), strict=True):
        boss = server.clients(sasl(mechanism, f"{BOSS}@{ACME}", protocol=protocol))
        boss.create(mechanism)
        assert server.has_topic(ACME, mechanism)
        assert boss.send(mechanism, values(2)) == [0, 1]
        assert len(boss.read(mechanism)) == 2


def scram_grants_only_the_permissions_of_the_user(server):
    assert server.clients(sasl(MECHANISMS[0], "alice")).send("own", values(1)) == [0]
    assert server.has_topic("public/default", "own")
    stranger = server.clients(sasl(MECHANISMS[1], f"alice@{ACME}"))
    assert error_code(stranger.admin.create_topics([NewTopic("other", 1)])) == KafkaError.TOPIC_AUTHORIZATION_FAILED


def wrong_scram_credentials(server):
    for mechanism in MECHANISMS:
        assert_refused(server, sasl(mechanism, "alice", "wrong"))
        assert_refused(server, sasl(mechanism, "unknown"))


def java_scram(server):
    command = ["java", *FAST_START, "-cp", f"{KAFKA_CLASSES}:{KAFKA_CLASSES}/*", "KafkaScram"]
    subprocess.run([*command, f"127.0.0.1:{server.ports['kafka']}", f"{BOSS}@{ACME}", PASSWORD], check=True, timeout=120)
    assert all(server.has_topic(ACME, f"java-{mechanism}") for mechanism in MECHANISMS)


def client_certificates(server):
    certificate, key = server.authority.issue("app", CLIENT)
    files = {"ssl.certificate.location": certificate, "ssl.key.location": key}
    assert server.clients({"security.protocol": "SSL", **files}).send("implicit", values(1)) == [0]
    assert server.has_topic("public/default", "implicit")
    with_namespace = sasl("PLAIN", ACME, "certificate", "SASL_SSL")
    server.clients(with_namespace | files).create("selected")
    assert server.has_topic(ACME, "selected")
    assert_refused(server, with_namespace)


if __name__ == "__main__":
    node = PasswordServer(sys.argv[1])
    checks = [one_password_serves_every_mechanism, scram_grants_only_the_permissions_of_the_user, client_certificates]
    if (KAFKA_CLASSES / "KafkaScram.class").exists():
        checks.append(java_scram)
    else:
        print("NOT RUN: the Java client could not be made")
    run_checks([*checks, wrong_scram_credentials], [node], node)
