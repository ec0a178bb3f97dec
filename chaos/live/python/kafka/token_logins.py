"""`meridian migrate` and the Kafka connectors log in with OAUTHBEARER and MSK's IAM. A connector has only its tenant's access."""

import base64
import json
import os
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qsl

from certificates import SERVER
from connectors.fixture import FOLDER, Connectors, eventually, grants, texts
from kafka_clients import Clients, KafkaServer, run_checks, values
from migrate.fixture import Migration
from offload.proxy import serve
from region import Region
from scram_and_certificates import ACME, BOSS, PasswordServer, sasl
from token_gateway import Gateway, msk_identity

STOCK = Path(__file__).parents[4] / "net/fixtures/stock"
CLIENT_SECRET, SCOPE = "secret+of/the client", "kafka read&write"
REGION, AWS_SECRETS = "eu-west-1", {"operator-key": "operator-secret", "tenant-key": "tenant/secret"}


class Issuer:
    def __init__(self, token, seconds=3600):
        self.token, self.seconds, self.paths = token, seconds, []
        self.url = f"http://127.0.0.1:{serve(self.respond, stack)}"

    def respond(self, request, body):
        self.paths.append(request.path)
        if request.path == "/moved":
            return 307, {"Location": f"{self.url}/token"}, b""
        is_known = base64.b64decode(request.headers["Authorization"].removeprefix("Basic ")).decode() == f"app:{CLIENT_SECRET}"
        if not is_known or dict(parse_qsl(body.decode())) != {"grant_type": "client_credentials", "scope": SCOPE}:
            return 401, {}, b'{"error": "invalid_client"}'
        return 200, {}, json.dumps({"access_token": self.token, "expires_in": self.seconds}).encode()

    def settings(self, path="/token"):
        client = {"oauthClientId": "app", "oauthClientSecret": CLIENT_SECRET, "oauthScope": SCOPE}
        return client | {"oauthTokenEndpoint": self.url + path}


def through(gateway, mechanism, topic="events"):
    tls = {"securityProtocol": "SASL_SSL", "tlsTrustCerts": Path(secured.authority.certificate).read_text()}
    return tls | {"bootstrapServers": gateway.address, "saslMechanism": mechanism, "topic": topic}


def at_meridian(topic="orders"):
    login = {"securityProtocol": "SASL_PLAINTEXT", "saslMechanism": "oauthbearer", "saslExtensions": [f"namespace={ACME}"]}
    return login | {"bootstrapServers": f"127.0.0.1:{secured.ports['kafka']}", "topic": topic}


def assert_refused(connectors, settings, text):
    status, body = connectors.submit("refused", "kafka", configs=settings)
    assert status == 400 and text in body["reason"] and CLIENT_SECRET not in body["reason"], (text, status, body)


def migrate_with_oauth():
    issuer, secret = Issuer(token), FOLDER / "secret.txt"
    source = f"--from=kafka://127.0.0.1:{secured.ports['kafka']}", f"--from-sasl-extension=namespace={ACME}"
    migration = Migration([node], *source, "--topic=orders")
    assert "needs either" in migration.run("--dry-run", code=2)
    assert "refused the login" in migration.run("--dry-run", "--from-auth-token=token:wrong", code=1)
    secret.write_text(token + "\n")
    seen = []
    registry = serve(lambda request, _: seen.append(request.headers["Authorization"]) or (200, {}, b"[]"), stack)
    assert "1 topic" in migration.run("--dry-run", f"--from-auth-token={secret}", f"--from-registry=http://127.0.0.1:{registry}")
    assert set(seen) == {None}, "the registry does not get the brokers' token"
    migration.command += [f"--from-oauth-endpoint={issuer.url}/token", f"--from-oauth-scope={SCOPE}"]
    migration.command += ["--from-user=app", f"--from-password-file={secret}"]
    assert "HTTP 401 (invalid_client)" in migration.run("--dry-run", code=1)
    secret.write_text(CLIENT_SECRET)
    assert migration.run("--dry-run").count("is sent in plaintext") == 2
    issuer.paths.clear()
    assert migration.once("--verify")["messages"] == 3
    assert issuer.paths == ["/token"], "connections share a token"


def migrate_with_iam():
    flags = f"--from-tls-trust-certs={secured.authority.certificate}", "--from-sasl-mechanism=aws_msk_iam", "--topic=events"
    assert "kafka+ssl://" in Migration([node], f"--from=kafka://{msk.address}", *flags).run("--dry-run", code=2)
    migration = Migration([node], f"--from=kafka+ssl://{msk.address}", *flags)
    with patch.dict(os.environ, AWS_REGION="us-east-2"):
        assert "check the AWS keys and region" in migration.run("--dry-run", code=1)
    msk.logins.clear()
    assert migration.once("--verify")["messages"] == 3
    assert set(msk.logins) == {("operator-key", None)}


def connectors_with_oauth():
    issuer = Issuer(token)
    for settings, text in (
        ({}, "needs either"),
        ({"oauthToken": "wrong-token"}, "refused the login"),
        ({"oauthToken": token, "securityProtocol": "PLAINTEXT"}, "SASL_SSL"),
        ({"oauthToken": token, "saslMechanism": "PLAIN"}, "need saslMechanism OAUTHBEARER"),
        (issuer.settings() | {"oauthTokenEndpoint": (FOLDER / "secret.txt").as_uri()}, "https://HOST/PATH"),
        (issuer.settings("/moved"), "HTTP 307"),
    ):
        assert_refused(sources, at_meridian() | settings, text)
    assert issuer.paths == ["/moved"]
    sources.create("oauth", "kafka", configs=at_meridian() | issuer.settings())
    boss.create("back")
    sinks.create("back", "kafka", configs=at_meridian("back") | {"oauthToken": token}, inputs=["oauth-out"])
    eventually(lambda: [record.value() for record in boss.read("back")], [b"0", b"1", b"2"])
    assert CLIENT_SECRET not in str(sources.call("GET", "oauth")) and token not in str(sinks.call("GET", "back"))


def a_token_endpoint_needs_a_grant():
    node.http("PUT", "/admin/v2/tenants/narrow", {"allowedClusters": ["one"]})
    node.http("PUT", "/admin/v2/namespaces/narrow/ns")
    narrow, issuer = Connectors(node, "source", "narrow/ns"), Issuer(token)
    settings, refusal = at_meridian() | issuer.settings(), "--allow-net narrow=" + issuer.url.removeprefix("http://")
    assert_refused(narrow, settings, refusal)
    assert narrow.submit("denied", "kafka", "?skipConnectionTest=true", configs=settings)[0] == 204
    narrow.reports("denied", refusal)
    assert issuer.paths == []


def sessions_and_tokens_are_renewed():
    issuer, gateway = Issuer("first", seconds=1), Gateway(plain.ports["kafka"], *identity, str)
    sources.create("renewed", "kafka", configs=through(gateway, "OAUTHBEARER") | issuer.settings())
    assert texts(sources.subscribe("renewed-out"), 3) == ["0", "1", "2"]
    issuer.token = "second"
    eventually(lambda: gateway.logins[-1], "second")
    assert sources.status("renewed")["numRestarts"] == 0
    sources.call("DELETE", "renewed")


def connectors_sign_with_their_own_keys():
    msk.logins.clear()
    settings = through(msk, "AWS_MSK_IAM")
    keys = {"awsAccessKeyId": "tenant-key", "awsSecretAccessKey": "tenant/secret", "awsSessionToken": "session/token+="}
    assert_refused(sources, settings | {"awsRegion": REGION}, "cannot use the worker's role")
    assert_refused(sources, settings | keys, "set awsRegion")
    sources.create("iam", "kafka", configs=settings | keys | {"awsRegion": REGION})
    assert texts(sources.subscribe("iam-out"), 3) == ["0", "1", "2"]
    assert set(msk.logins) == {("tenant-key", "session/token+=")}
    sources.call("DELETE", "iam")


def a_version_1_certificate_is_explained():
    gateway = Gateway(plain.ports["kafka"], STOCK / "revoked-v1.pem", STOCK / "app.key", str)
    settings = {"oauthToken": token, "tlsTrustCerts": (STOCK / "ca.pem").read_text()}
    assert_refused(sources, through(gateway, "OAUTHBEARER") | settings, "X.509 version 1")


if __name__ == "__main__":
    # The worker inherits these too.
    os.environ.update(AWS_ACCESS_KEY_ID="operator-key", AWS_SECRET_ACCESS_KEY="operator-secret", AWS_SESSION_TOKEN="")
    os.environ.update(AWS_REGION=REGION, AWS_EC2_METADATA_DISABLED="true")
    stack, secured, plain = ExitStack(), PasswordServer(str(FOLDER)), KafkaServer(str(FOLDER), "plain")
    token, boss = secured.keys.token("app"), secured.clients(sasl("PLAIN", f"{BOSS}@{ACME}"))
    boss.send("orders", values(3))
    Clients(plain.ports["kafka"]).send("events", values(3))
    identity = secured.authority.issue("gateway", SERVER)
    msk = Gateway(plain.ports["kafka"], *identity, lambda token: msk_identity(token, AWS_SECRETS, REGION))
    node = Region(str(FOLDER), "one", *grants(), f"--worker-arg=--allow-net=narrow=127.0.0.1:{secured.ports['kafka']}")
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: node.ask("GET", "/admin/v3/sinks/builtinsinks")[0], 200)
    checks = [migrate_with_oauth, migrate_with_iam, connectors_with_oauth, a_token_endpoint_needs_a_grant]
    checks += [sessions_and_tokens_are_renewed, connectors_sign_with_their_own_keys, a_version_1_certificate_is_explained]
    run_checks(checks, [node, secured, plain])
