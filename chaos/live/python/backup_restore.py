"""A tenant with everything that a topic can hold is backed up and comes back: in another tenant, in another region, to a moment,
and beside what is there. The official client says whether it is the same. Damage is found, and pruning breaks nothing."""

import json
import os
import shutil
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import quote

import pulsar
from backups import EARLIEST, FOREVER, Operator, backlog, files, furnish, numbered, path, payloads, publish, read
from pulsar.schema import AvroSchema, Integer, Record, String
from region import Region, run, until
from tokens import Keys

NS = "/admin/v2/namespaces/acme/orders"
# A schema that lives in another registry, and one with a comment and a name that Java's parser refuses.
OTHER_SCHEMAS = {
    "external": {"type": "EXTERNAL", "schema": ""},
    "irregular": {"type": "AVRO", "schema": '/* c */ {"type": "fixed", "name": "b-c", "size": 1}'},
}
ODD = ["..", "a b+c%2F", "<script>ü\\.."]
HOLES = 2400  # Every other one is acknowledged: more ranges than the admin API shows unasked.


class Old(Record):
    name = String()


class New(Record):
    size = Integer()


def told(message):
    labels = (message.partition_key(), message.properties(), message.publish_timestamp(), message.event_timestamp())
    return (message.data(), *labels, message.producer_name(), message.message_id().batch_index())


def set_up(region):
    furnish(region, "acme/orders", adminRoles=["owner"], maxTopics=50)
    region.http("PUT", "/admin/v2/resourcegroups/gold", {"publishRateInMsgs": 1_000_000})
    region.http("POST", f"{NS}/resourcegroup/gold")
    region.http("POST", f"{NS}/retention", FOREVER)
    region.http("POST", f"{NS}/messageTTL", 86_400)
    region.http("POST", f"{NS}/permissions/app", ["produce", "consume"])
    region.http("PUT", f"{NS}/properties", {"team": "blue"})
    region.http("PUT", path("acme/orders/parts/partitions"), {"partitions": 3, "properties": {"a": "b"}})
    region.http("PUT", path("acme/orders/unused/partitions"), 2)


def fill(region, client):
    batches = {"batching_enabled": True, "batching_max_messages": 10, "batching_max_publish_delay_ms": 60_000}
    publish(client, "acme/orders/packed", numbered(0, 100, 200), compression_type=pulsar.CompressionType.ZSTD, **batches)
    publish(client, "acme/orders/chunks", [os.urandom(6 << 20), os.urandom(6 << 20), b"small"], chunking_enabled=True)
    publish(client, "acme/orders/parts", numbered(0, 60))
    for name in ODD:
        region.http("PUT", path(f"acme/orders/{quote(name)}/subscription/{quote(quote('../x y+z', ''))}"))
        assert run("produce", f"acme/orders/{name}", "-m", name, *region.door)[0] == 0

    publish(client, "acme/orders/holes", numbered(0, HOLES))
    consumer = client.subscribe("acme/orders/holes", "s", initial_position=EARLIEST, consumer_type=pulsar.ConsumerType.Shared)
    for number in range(HOLES):
        message = consumer.receive(30_000)
        if number < 10 or number % 2:
            consumer.acknowledge(message)
    consumer.close()
    region.http("PUT", path("acme/orders/holes/subscription/s/properties"), {"owner": "me"})
    region.http("PUT", path("acme/orders/packed/subscription/s"), "earliest")
    inside = read(client, "acme/orders/packed")[13].message_id()
    place = {"ledgerId": inside.ledger_id(), "entryId": inside.entry_id(), "batchIndex": inside.batch_index()}
    region.http("POST", path("acme/orders/packed/subscription/s/resetcursor"), place)

    region.http("PUT", path("acme/orders/late/subscription/s"))
    late = client.create_producer("acme/orders/late")
    late.send(b"in an hour", deliver_at=int(time.time() + 3600) * 1000)
    late.send(b"now")
    late.close()

    # The same numbers twice, and then deduplication.
    publish(client, "acme/orders/once", numbered(0, 3), producer_name="p")
    region.http("POST", path("acme/orders/once/deduplicationEnabled"), True)
    publish(client, "acme/orders/once", numbered(3, 8), producer_name="p")

    # Version 0 is named by no message, 2 is deleted and named, 4 is in force.
    schemas = "/admin/v2/schemas/acme/orders/typed/schema"
    region.http("POST", schemas, {"type": "STRING", "schema": ""})
    for value in (Old(name="old"), New(size=7)):
        region.http("DELETE", schemas)
        producer = client.create_producer("acme/orders/typed", schema=AvroSchema(type(value)))
        producer.send(value)
        producer.close()

    for name, schema in OTHER_SCHEMAS.items():
        region.http("PUT", path(f"acme/orders/{name}"))
        region.http("POST", f"/admin/v2/schemas/acme/orders/{name}/schema", schema)

    publish(client, "acme/orders/table", numbered(0, 21))
    region.http("PUT", path("acme/orders/table/compaction"))
    until("compacted", lambda: region.http("GET", path("acme/orders/table/compaction"))["status"] == "SUCCESS")
    region.http("POST", path("acme/orders/table/terminate"))
    until("all acknowledged", lambda: region.stats("persistent://acme/orders/holes")["subscriptions"]["s"]["msgBacklog"] == 1195)


def exported(region, tenant):
    code, out, error = run("admin", *Operator([region], "", region.token).region, "export", "-o", "json")
    assert code == 0, error
    settings = json.loads(out)["tenants"][tenant]
    del settings["allowedClusters"], settings["namespaces"]["orders"]["policies"]["replication"]
    return settings


def is_the_same(source, old, target, new, tenant):
    assert exported(target, tenant) == exported(source, "acme")
    for name in ("packed", "chunks", "holes", "once", "late", *(f"parts-partition-{index}" for index in range(3))):
        before, after = read(old, f"acme/orders/{name}"), read(new, f"{tenant}/orders/{name}")
        assert before and list(map(told, before)) == list(map(told, after)), name
    for name in ODD:
        assert target.http("GET", path(f"{tenant}/orders/{quote(name)}/subscriptions")) == ["../x y+z"]
        assert target.stats(f"persistent://{tenant}/orders/{quote(name)}")["subscriptions"]["../x y+z"]["msgBacklog"] == 1
    assert target.http("GET", path(f"{tenant}/orders/holes/subscription/s/properties")) == {"owner": "me"}
    assert backlog(new, f"{tenant}/orders/holes", "s") == numbered(10, HOLES)[::2]
    assert backlog(new, f"{tenant}/orders/packed", "s", batch_index_ack_enabled=True) == numbered(13, 100, 200)
    assert backlog(new, f"{tenant}/orders/late", "s", consumer_type=pulsar.ConsumerType.Shared) == [b"now"]
    producer = new.create_producer(f"{tenant}/orders/once", producer_name="p")
    assert producer.last_sequence_id() == 4
    producer.send(b"again", sequence_id=4)
    assert payloads(new, f"{tenant}/orders/once") == numbered(0, 8)
    versions = [message._message.int_schema_version() for message in read(new, f"{tenant}/orders/typed")]
    named = [target.http("GET", f"/admin/v2/schemas/{tenant}/orders/typed/schema/{version}")["data"] for version in versions]
    assert versions == [2, 4] and [json.loads(text)["name"] for text in named] == ["Old", "New"], (versions, named)
    for name, schema in OTHER_SCHEMAS.items():
        shown = target.http("GET", f"/admin/v2/schemas/{tenant}/orders/{name}/schema")
        assert {"type": shown["type"], "schema": shown["data"]} == schema, shown
    assert [message.data() for message in read(new, f"{tenant}/orders/table", is_read_compacted=True)] == numbered(14, 21)
    assert "terminatedPosition" in target.http("GET", path(f"{tenant}/orders/table/internal-info"))


def rights_hold(region, place, keys, first):
    furnish(region, "rival/own", adminRoles=["rival"])
    rival, owner = (Operator([region], place, keys.token(role)) for role in ("rival", "owner"))
    rival.refused("HTTP 40", "backup", "--tenant", "acme")
    owner.refused("super user", "backup")
    owner.refused("HTTP 40", "restore", "--backup", first, "--tenant", "acme", "--into", "rival", "--existing", "replace")
    owner.refused("HTTP 40", "restore", "--backup", first, "--tenant", "acme", "--into", "unborn")
    assert region.http("GET", "/admin/v2/namespaces/rival") == ["rival/own"]
    assert "unborn" not in region.http("GET", "/admin/v2/tenants")


def to_a_moment(region, client, owner, boss):
    publish(client, "acme/orders/log", numbered(0, 10))
    region.http("PUT", path("acme/orders/log/subscription/s"), "earliest")
    region.http("POST", path("acme/orders/log/subscription/s/skip/4"))
    publish(client, "acme/orders/again", [b"first life"])
    first = owner.backup("--tenant", "acme")
    assert owner.backup("--tenant", "acme")["added"]["bytes"] == 0
    publish(client, "acme/orders/log", numbered(10, 20))
    moment = int(time.time() * 1000)
    until("the moment has passed", lambda: time.time() * 1000 > moment + 1)
    publish(client, "acme/orders/log", numbered(20, 30))
    region.http("POST", path("acme/orders/log/subscription/s/skip_all"))
    region.http("DELETE", path("acme/orders/again"))
    publish(client, "acme/orders/again", [b"second life"])
    second = owner.backup("--tenant", "acme")
    assert (second["added"]["messages"], second["size"]["messages"]) == (21, first["size"]["messages"] + 20), (first, second)

    both = ("--only", "acme/orders/log", "--only", "acme/orders/again")
    boss.restore(*both, "--at", str(moment), "--into", "then")
    assert payloads(client, "then/orders/log") == numbered(0, 20) and payloads(client, "then/orders/again") == [b"first life"]
    assert backlog(client, "then/orders/log", "s") == numbered(4, 20)
    boss.restore(*both, "--into", "now")
    assert payloads(client, "now/orders/log") == numbered(0, 30) and payloads(client, "now/orders/again") == [b"second life"]
    assert backlog(client, "now/orders/log", "s") == []


def beside_what_is_there(region, client, owner):
    owner.refused("persistent://acme/orders/log exists", "restore", "--tenant", "acme")
    region.http("DELETE", path("acme/orders/log?force=true"))
    region.http("POST", f"{NS}/messageTTL", 7200)
    region.http("POST", f"{NS}/delayedDelivery", {"active": True, "tickTime": 1000, "maxDeliveryDelayInMillis": 1000})
    region.http("DELETE", path("acme/orders/late?force=true"))
    wish = ("--only", "acme/orders/log", "--only", "acme/orders/late")
    owner.refused("messageTTL: 7200 -> 86400", "restore", *wish)
    assert "would restore" in owner.do("restore", *wish, "--existing", "keep", "--dry-run")
    assert region.ask("GET", path("acme/orders/log/stats"))[0] == 404
    owner.restore(*wish, "--existing", "keep")
    assert payloads(client, "acme/orders/log") == numbered(0, 30)
    assert region.http("GET", f"{NS}/messageTTL") == 7200 and region.http("GET", f"{NS}/properties") == {"team": "blue"}
    assert exported(region, "acme")["namespaces"]["orders"]["topics"]["late"] == {}


def damage_is_found(region, boss):
    count = len(boss.states())
    with open(f"{boss.place}/backups/notes.txt", "w") as file:
        file.write("somebody else's")
    assert "would delete" in boss.do("prune", "--keep", "1", "--dry-run") and len(boss.states()) == count
    boss.do("prune", "--keep", "1")
    assert boss.states() == ["finished"] * 2 and os.path.exists(f"{boss.place}/backups/notes.txt")
    boss.do("verify")
    newest = boss.backup("--tenant", "acme", "--full")["id"]
    piece = max(files(f"{boss.place}/pieces/{newest}"), key=os.path.getsize)
    with open(piece, "r+b") as file:
        file.seek(5000)
        file.write(b"rot rot rot")
    boss.refused(f"{piece} with", "verify")
    wish = ("--only", "acme/orders/chunks", "--into", "rotten")
    boss.refused("checksum is wrong", "restore", *wish)
    boss.refused("a restore is unfinished", "restore", "--verify", *wish)
    os.remove(piece)
    boss.refused("is missing", "restore", "--tenant", "acme", "--into", "lacking")
    assert "lacking" not in region.http("GET", "/admin/v2/tenants")
    healed = boss.backup("--tenant", "acme")["id"]
    boss.do("verify", "--backup", healed)
    boss.refused(f"--backup {newest}", "restore", *wish)
    os.truncate(f"{boss.place}/backups/{healed}", 900)
    assert boss.states()[-1] == "damaged"
    boss.refused("name another backup", "restore", "--tenant", "acme", "--into", "lacking")
    boss.refused("Nothing was deleted", "prune", "--keep", "1")


def encryption_comes_back(region, client, boss, plain):
    furnish(region, "vault/gold")
    region.http("PUT", "/admin/v2/tenants/vault/encryption")
    region.http("PUT", path("vault/gold/t/subscription/s"))
    publish(client, "vault/gold/t", [b"nobody may read this on a disk"])
    boss.backup("--tenant", "vault")
    boss.restore("--into", "safe")
    assert payloads(client, "safe/gold/t") == [b"nobody may read this on a disk"]
    assert not any(b"nobody may read" in Path(name).read_bytes() for name in files(region.folder))
    boss.refused("tenants encrypt rival", "restore", "--into", "rival", "--existing", "keep")
    plain.refused("--allow-unencrypted", "restore")
    plain.restore("--in-clear")


def a_folder_that_is_put_back_is_copied_again(folder, stack):
    """Its server gives the positions of entries that the last backup has to other ones."""
    region = Region(folder, "twice")
    stack.callback(region.kill)
    operator = Operator([region], f"{folder}/twice-place")
    door = ["--service-url", f"pulsar://{region.host}:{region.ports['pulsar']}"]
    region.http("PUT", path("public/default/t/subscription/s"))
    region.stop()
    shutil.copytree(region.folder, f"{folder}/twice-copy")
    for text, count in (("lost", 2), ("kept", 3)):
        shutil.rmtree(region.folder)
        shutil.copytree(f"{folder}/twice-copy", region.folder)
        region.start()
        assert run("produce", "t", "-m", text, "-n", str(count), *door)[0] == 0
        assert operator.backup()["added"]["messages"] == count
        region.stop()


def main():
    folder = sys.argv[1]
    keys, place = Keys(folder, "secret"), f"{folder}/place"
    with ExitStack() as stack:
        assert run("master-key", "create", "--out", f"{folder}/master.key")[0] == 0
        with open(keys.config(f"{folder}/east.toml"), "a") as config:
            config.write(f'[encryption]\nmaster_key_file = "{folder}/master.key"\n')
        source, target = Region(folder, "east", "--config", config.name), Region(folder, "north")
        stack.callback(source.kill)
        stack.callback(target.kill)
        source.token = keys.token("admin")
        source.door = [
            "--service-url",
            f"pulsar://{source.host}:{source.ports['pulsar']}",
            "--auth-token",
            f"token:{source.token}",
        ]
        client, other = source.client(authentication=pulsar.AuthenticationToken(source.token)), target.client()
        boss, owner = Operator([source], place, source.token), Operator([source], place, keys.token("owner"))
        boss.refused("there is no backup", "restore")
        set_up(source)
        fill(source, client)
        first = boss.backup()["id"]
        assert all(os.stat(name).st_mode & 0o77 == 0 for name in files(place))

        elsewhere = Operator([target], place)
        elsewhere.restore()
        is_the_same(source, client, target, other, "acme")
        elsewhere.refused("are not in the backup", "restore", "--verify")
        elsewhere.refused("its own repository", "backup")
        boss.restore("--tenant", "acme", "--into", "copy")
        source.http("POST", path("copy/orders/holes/subscription/s/skip/1"))
        boss.refused("subscription s has acknowledged other", "restore", "--verify", "--tenant", "acme", "--into", "copy")

        rights_hold(source, place, keys, first)
        to_a_moment(source, client, owner, boss)
        beside_what_is_there(source, client, owner)
        damage_is_found(source, boss)
        vault = f"{folder}/vault"
        encryption_comes_back(source, client, Operator([source], vault, source.token), Operator([target], vault))
        a_folder_that_is_put_back_is_copied_again(folder, stack)
        client.close()
        other.close()


if __name__ == "__main__":
    main()
