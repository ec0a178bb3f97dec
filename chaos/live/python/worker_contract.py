"""The server's half of docs/internals/worker.md, with this script as the worker: relayed bodies, tokens, and the system topics
under hostile policies, through a switchover, a restore and their deletion."""

import base64
import http.client
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pulsar
import pytest
from backups import Operator
from region import Region, joined, run, until

WORKER, NAMESPACE = "/admin/v2/worker", "/admin/v2/namespaces/acme/orders"
FUNCTION, ID = "/admin/v3/functions/acme/orders/f", "0123456789abcdef"
CATALOG = "acme/orders/__transaction_functions"
CODE, STATE = f"{CATALOG}_code", f"{CATALOG}_state_{ID}"
PIECES = {str(number): os.urandom(1 << 20) for number in range(12)}


def cli(*words: str) -> str:
    code, out, error = run(*words)
    assert code == 0, (words, out, error)
    return str(out).strip()


def geo(region: Region, *words: str) -> None:
    cli("geo", *words, "--namespace", "acme/orders", *Operator([region], "", region.token).region)


def post(region: Region, path: str, body: Any) -> tuple[http.client.HTTPResponse, bytes]:
    with closing(http.client.HTTPConnection(region.host, region.ports["http"], timeout=60)) as connection:
        connection.request("POST", path, body, {"Authorization": f"Bearer {region.token}"})
        response = connection.getresponse()
        return response, response.read()


def connect(region: Region, token: str | None = None) -> closing[pulsar.Client]:
    return closing(region.client(authentication=pulsar.AuthenticationToken(token or region.token)))


def table(region: Region, topic: str) -> dict[str, bytes]:
    with connect(region) as client:
        reader, values = client.create_reader(topic, pulsar.MessageId.earliest, is_read_compacted=True), {}
        while reader.has_message_available():
            message = reader.read_next(30_000)
            values[message.partition_key()] = message.data()
        assert region.stats(f"persistent://{topic}")["subscriptions"], "the reader is served in this region"
        return values


def check_relay(region: Region) -> None:
    assert post(region, FUNCTION, iter(PIECES.values()))[0].status == 501
    poll = (region, f"{WORKER}/poll?worker=a", b'{"runtimes":["wasm"]}')
    assert json.loads(post(*poll)[0].headers["X-Meridian-Workers"]) == [{"id": "a", "runtimes": ["wasm"]}]
    with ThreadPoolExecutor() as pool:
        upload = pool.submit(post, region, FUNCTION, iter(PIECES.values()))
        while (polled := post(*poll))[0].status == 204:
            assert not upload.done(), upload.result()
        request = json.loads(base64.b64decode(polled[0].headers["X-Meridian-Request"]))
        post(region, f"{WORKER}/reply?request={request['id']}&status=200", polled[1])
        assert upload.result()[1] == b"".join(PIECES.values())


def fill_topics(region: Region) -> None:
    policies = {"encryptionRequired": True, "maxProducersPerTopic": 1, "subscriptionTypesEnabled": ["Shared"], "messageTTL": 1}
    for policy, value in policies.items():
        region.http("POST", f"{NAMESPACE}/{policy}", value)
    with connect(region) as client:
        for topic in (CATALOG, CODE, STATE):
            with pytest.raises(pulsar.TopicNotFound):
                client.create_producer(topic)
            region.http("PUT", f"{WORKER}/topics/{topic}")
        code = client.create_producer(CODE)
        for key, piece in PIECES.items():
            code.send(piece, partition_key=key)
        lock = client.create_producer(CATALOG, producer_name="lock")
        client.create_producer(CATALOG).close()
        with pytest.raises(pulsar.ProducerBusy):
            client.create_producer(CATALOG, producer_name="lock")
        lock.send(b"{}", partition_key="function/f")
    token = region.http("POST", f"{WORKER}/token", {"function": "acme/orders/f", "id": ID, "scope": "tenant"})["token"]
    with connect(region, token) as client:
        client.create_producer(STATE).send(b"7", partition_key="count")
        with pytest.raises(pulsar.AuthorizationError):
            client.create_producer(CATALOG)
    assert region.http("GET", f"/topics/persistent/{STATE}/keys/count", token=token) == 7


def check_tables(region: Region) -> None:
    until("compaction", lambda: region.http("GET", f"/admin/v2/persistent/{CODE}/compaction")["status"] == "SUCCESS")
    assert [table(region, topic) for topic in (CATALOG, CODE, STATE)] == [{"function/f": b"{}"}, PIECES, {"count": b"7"}]


def check_switchover(east: Region, west: Region) -> None:
    """A consumer with prefetched messages closes when the namespace moves."""
    east.http("POST", f"{NAMESPACE}/encryptionRequired", False)
    for policy in ("messageTTL", "subscriptionTypesEnabled"):
        east.http("DELETE", f"{NAMESPACE}/{policy}")
    with ThreadPoolExecutor() as pool, connect(east) as client:
        consumer = client.subscribe("acme/orders/in", "f", pulsar.ConsumerType.Shared, replicate_subscription_state_enabled=True)
        client.create_producer("acme/orders/in").send(b"unfinished")
        consumer.receive(30_000)
        move = pool.submit(geo, east, "switchover", "--to", "west", "--pause", "9s")
        until("the namespace moves", lambda: east.http("GET", f"{WORKER}/view")["namespaces"][0]["moving"])
        consumer.close()
        move.result()
    assert west.http("GET", f"{WORKER}/view")["namespaces"][0]["primary"] == "west"


def check_restore(source: Region, target: Region, folder: str, boss: str) -> None:
    Operator([source], f"{folder}/all", source.token).backup()
    operator = Operator([target], f"{folder}/all", target.token)
    operator.restore()
    operator.restore("--tenant", "acme", "--into", "copy")
    assert [one["name"] for one in target.http("GET", f"{WORKER}/view")["namespaces"]] == ["acme/orders"]
    check_tables(target)
    target.http("POST", "/admin/v2/tenants/acme", {"adminRoles": ["boss"], "allowedClusters": [target.name]})
    Operator([target], f"{folder}/own", boss).refused("only a super user", "backup", "--tenant", "acme", code=0)
    target.http("DELETE", "/admin/v2/persistent/acme/orders/in?force=true")
    with connect(target) as client:
        reader = client.create_reader(CATALOG, pulsar.MessageId.earliest)
        assert reader.has_message_available()
        target.http("DELETE", NAMESPACE)


def main() -> None:
    folder = sys.argv[1]
    key, config = Path(folder, "secret.key"), Path(folder, "broker.conf")
    key.write_bytes(os.urandom(32))
    config.write_text(f"authenticationEnabled=true\nauthorizationEnabled=true\nsuperUserRoles=root\ntokenSecretKey={key}\n")
    root, boss = (cli("token", "create", "--secret-key", str(key), "--subject", role) for role in ("root", "boss"))
    with ExitStack() as stack:
        east, west = joined(folder, "--broker-conf", str(config), token=root).values()
        north: Any = Region(folder, "north", "--broker-conf", str(config))
        north.token = root
        for region in (east, west, north):
            stack.callback(region.kill)
        check_relay(east)
        east.http("POST", f"{NAMESPACE}/replicateSubscriptionState", True)
        geo(east, "switchover", "--to", "east", "--pause", "9s")
        fill_topics(east)
        until("replication", lambda: west.ask("GET", f"/topics/persistent/{CODE}/keys/11")[0] == 200)
        check_tables(east)
        check_switchover(east, west)
        for region in (east, west):
            check_tables(region)
        check_restore(west, north, folder, boss)
        for region, other in ((east, "east"), (west, "west")):
            region.http("DELETE", f"/admin/v2/persistent/{STATE}?force=true")
            geo(region, "switchover", "--to", other, "--pause", "9s")
        geo(west, "status")
        geo(west, "verify")


main()
