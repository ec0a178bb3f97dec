"""Encryption at rest: no file holds a message of an encrypted tenant, keys rotate and go, a wrong master key loses nothing."""

import json
import os
import sys
from pathlib import Path

import pulsar
from cluster import Cluster
from region import Region, drain, joined, run, until

ORDERS = "persistent://acme/orders/placed"
PARTS = "persistent://acme/orders/parts"
CONTROL = "persistent://public/default/control"
KEY = "/admin/v2/tenants/acme/encryption"
REFUSED, USAGE = 1, 2
STARTED = []


def master_key(folder, name):
    """Its file and its id."""
    path = os.path.join(folder, f"{name}.key")
    code, said, _ = run("master-key", "create", "--out", path)
    assert code == 0 and os.stat(path).st_mode & 0o777 == 0o600, said
    return path, said.split()[2]


def section(newest, previous=None, everybody=False):
    text = f'[encryption]\nmaster_key_file = "{newest}"\nall_tenants = {json.dumps(everybody)}\n'
    return text + (f'previous_master_key_files = ["{previous}"]\n' if previous else "")


def admin(server, line, code=0):
    """The answer, or the words of the refusal."""
    url = f"http://{server.host}:{server.ports['http']}"
    ended, answer, said = run("admin", "--admin-url", url, *line.split(), "-o", "json")
    assert ended == code, (line, ended, answer, said)
    return said if code else json.loads(answer or "null")


def make_tenant(server, tenant="acme"):
    admin(server, f"tenants create {tenant}")
    admin(server, f"namespaces create {tenant}/orders")


def publish(server, topic, word, count=20):
    """Messages with the word in payload, key and property, which a subscription keeps; their payloads."""
    client = server.client()
    client.subscribe(topic, "keeps", initial_position=pulsar.InitialPosition.Earliest).close()
    producer = client.create_producer(topic, batching_enabled=False)
    texts = [f"payload-{word}-{number}" for number in range(count)]
    for number, text in enumerate(texts):
        producer.send(text.encode(), partition_key=f"key-{word}-{number % 3}", properties={f"name-{word}": f"value-{word}"})
    client.close()
    return texts


def read(server, topic, texts):
    client = server.client()
    got = drain(client, topic, len(texts))
    client.close()
    assert got == texts, (topic, got)


def on_disk(folder, *words):
    """Those of the words that some file below the folder holds: data, logs and audit alike."""
    found = set()
    for path in Path(folder).rglob("*"):
        try:
            content = path.read_bytes().strip(b"\0") if path.is_file() else b""
        except FileNotFoundError:
            continue  # A running server has renamed it.
        found |= {word for word in words if word.encode() in content}
    return found


def check_disk(folder, hidden, shown):
    parts = {f"{part}-{word}" for part in ("payload", "key", "name", "value") for word in shown}
    assert on_disk(folder, *hidden, *parts) == parts, (folder, on_disk(folder, *hidden, *parts))


def is_locked(server, topic, *words):
    """Clients are refused at once, and an operator reads why."""
    client = server.client()
    for attempt in (lambda: client.create_producer(topic), lambda: client.subscribe(topic, "keeps")):
        try:
            attempt()
        except pulsar.NotAllowedError:
            continue
        sys.exit(f"{topic} is served without its key")
    client.close()
    said = admin(server, f"topics stats {topic}", REFUSED)
    assert all(word in said for word in (topic, "locked", *words)), said


def audited(region, *requests):
    """Waits for lines of the audit log, which is written behind the answers."""
    lines = {f'"request":"{request}","code":"200"' for request in requests}
    until(f"{requests} are audited", lambda: on_disk(os.path.join(region.folder, "audit"), *lines) == lines)


def restart(region, config, text):
    region.kill()
    Path(config).write_text(text + "[audit]\nenabled = true\n")
    region.start()


def one_node(folder):
    (first, first_id), (second, second_id) = master_key(folder, "first"), master_key(folder, "second")
    assert "never overwritten" in run("master-key", "create", "--out", first)[2]
    config = os.path.join(folder, "node.toml")
    Path(config).write_text("")
    region = Region(folder, "east", "--config", config)
    STARTED.append(region)
    make_tenant(region)
    texts = publish(region, ORDERS, "before")
    assert "master-key create" in admin(region, "tenants encrypt acme", REFUSED)

    restart(region, config, section(first))
    assert admin(region, "tenants get-encryption acme") == {"state": "off", "versions": []}
    assert "has no key" in admin(region, "tenants rotate-key acme", REFUSED)
    assert "does not exist" in admin(region, "tenants encrypt nobody", REFUSED)
    assert admin(region, "tenants encrypt acme") == admin(region, "tenants encrypt acme")
    texts += publish(region, ORDERS, "canary1")
    rotated = admin(region, "tenants rotate-key acme")
    assert [one["version"] for one in rotated["versions"]] == [1, 2] and rotated["masterKey"] == first_id, rotated
    audited(region, f"PUT {KEY}", f"POST {KEY}/rotate")
    texts += publish(region, ORDERS, "canary2")
    admin(region, f"topics create-partitioned-topic {PARTS} -p 2")
    publish(region, PARTS, "canary3")
    control = publish(region, CONTROL, "control")
    admin(region, f"topics compact {ORDERS}")
    until(
        "it is compacted", lambda: region.http("GET", "/admin/v2/persistent/acme/orders/placed/compaction")["status"] == "SUCCESS"
    )

    for wrong in (section(second), ""):
        restart(region, config, wrong)
        is_locked(region, ORDERS, first_id, "nothing is lost")
        assert admin(region, "tenants get-encryption acme")["state"] == "locked"
    read(region, CONTROL, control)
    check_disk(region.folder, ["canary"], ["before", "control"])

    restart(region, config, section(second, previous=first))
    assert admin(region, "master-keys status")["tenantsByMasterKey"] == {first_id: 1}
    assert admin(region, "master-keys rewrap")["tenantsByMasterKey"] == {second_id: 1}
    audited(region, "POST /admin/v2/meridian/master-keys/rewrap")
    restart(region, config, section(second))
    read(region, ORDERS, texts)
    delete_key(region, config, second, {first_id, second_id})

    shown = json.dumps([admin(region, "export"), admin(region, "master-keys status")])
    digits = [Path(path).read_text().split()[-1] for path in (first, second)]
    assert not on_disk(region.folder, *digits) and not any(key in shown for key in digits)
    region.stop()


def delete_key(region, config, master, wrappers):
    """The key goes under a consumer that has its messages in the node's memory."""
    client = region.client()
    client.subscribe(ORDERS, "keeps").receive(10_000)
    assert "--confirm" in admin(region, "tenants delete-key acme", USAGE)
    assert "is not deleted" in admin(region, "tenants delete-key acme --confirm other", REFUSED)
    deleted = admin(region, "tenants delete-key acme --confirm acme")
    assert deleted["state"] == "deleted" and set(deleted["deleted"]["onceWrappedBy"]) == wrappers, deleted
    audited(region, f"DELETE {KEY}")
    is_locked(region, ORDERS, "was deleted")
    client.close()
    restart(region, config, section(master))
    assert admin(region, "tenants encrypt acme")["currentVersion"] == 3
    is_locked(region, ORDERS, "version 1", "was deleted")
    admin(region, f"topics delete {ORDERS}")
    read(region, ORDERS, publish(region, ORDERS, "canary4"))
    admin(region, "namespaces delete acme/orders --force")
    admin(region, "tenants delete acme")
    make_tenant(region)
    assert admin(region, "tenants get-encryption acme")["state"] == "off", "the key went with its tenant"


def three_nodes(folder):
    (first, first_id), (second, second_id) = master_key(folder, "first"), master_key(folder, "second")
    region = Cluster(folder, extra=section(first, everybody=True))
    STARTED.extend(region.nodes)
    make_tenant(region.any())
    texts = publish(region, ORDERS, "canary1")
    assert region.http("POST", f"{KEY}/rotate")["currentVersion"] == 2
    texts += publish(region, ORDERS, "canary2")

    def with_second(node):
        Path(node.config).write_text(
            Path(node.config).read_text().replace(section(first, None, True), section(second, first, True))
        )
        node.start()

    def have_second():
        status, answer = region.any().ask("GET", "/admin/v2/meridian/master-keys")
        return status == 200 and sum(second_id in ids for ids in answer["masterKeysByNode"].values())

    owner = region.owner(ORDERS)
    owner.kill()
    texts += publish(region, ORDERS, "canary3")
    read(region, ORDERS, texts)
    with_second(owner)
    assert f"has not announced that it has master key {second_id}" in admin(owner, "master-keys rewrap", REFUSED)
    assert admin(owner, "tenants rotate-key acme")["masterKey"] == first_id, "the others can unwrap it"
    for count, node in enumerate((node for node in region.nodes if node is not owner), 2):
        node.stop()
        with_second(node)
        until("the node has said which master keys it has", lambda count=count: have_second() == count)
    assert list(admin(region.any(), "master-keys rewrap")["tenantsByMasterKey"]) == [second_id]
    read(region, ORDERS, texts)
    region.http("DELETE", f"{KEY}?confirm=acme")
    for node in region.nodes:
        until("each node has heard of it", lambda node=node: node.http("GET", KEY)["state"] == "deleted")
    is_locked(region.any(), ORDERS, "was deleted")
    region.stop()
    for node in region.nodes:
        assert on_disk(node.folder, "canary", "acme/orders") == {"acme/orders"}, node.folder


def two_regions(folder):
    """Each region has keys of its own: what comes from a region in clear is encrypted where it arrives."""
    config = os.path.join(folder, "node.toml")
    settings = section(master_key(folder, "first")[0])
    Path(config).write_text(settings)
    east, west = joined(folder, "--config", config).values()
    STARTED.extend([east, west])
    west.http("PUT", KEY)
    west.client().subscribe(ORDERS, "keeps").close()
    texts = publish(east, ORDERS, "abroad")
    read(west, ORDERS, texts)

    def backlog():
        return east.stats(ORDERS)["replication"]["west"]["replicationBacklog"]

    until("the sender has heard that all is stored", lambda: backlog() == 0)
    restart(west, config, "")
    texts += publish(east, ORDERS, "meanwhile")
    until("the sender hears why its entries wait", lambda: "is locked" in json.dumps(east.stats(ORDERS)["replication"]))
    assert backlog() == 20, backlog()
    assert "use force" in admin(west, f"topics delete {ORDERS}", REFUSED)
    restart(west, config, settings)
    read(west, ORDERS, texts)
    check_disk(east.folder, [], ["abroad"])
    check_disk(west.folder, ["abroad", "meanwhile"], [])


def main():
    try:
        for part in (one_node, three_nodes, two_regions):
            folder = os.path.join(sys.argv[1], part.__name__)
            os.makedirs(folder)
            part(folder)
            print(part.__name__, "holds", flush=True)
    finally:
        for server in STARTED:
            server.kill()


main()
os._exit(0)
