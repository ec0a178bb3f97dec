"""Each driver offloads, reads back and deletes. Wrong credentials are reported without the secret, and lose nothing."""

import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from offload.stores import Azurite, Directory, Google, SeaweedFS
from offload.tiered import AT_ONCE, TieredRegion, Topic, diagnose, doctor
from region import until


def check_wrong_credentials(region, store):
    region.variables = store.wrong_variables
    region.restart()
    until("startup warns", lambda: "check the node's credentials" in region.logged())
    topic = Topic(region, "refused")
    topic.publish(30)
    topic.await_error("bucket cold", "/public/default/", "check the node's credentials")
    levels, text = diagnose(region)
    assert levels == {"problem"} and "cannot write" in text and topic.tiers() == "ll", text
    topic.check()
    region.variables = store.variables
    region.restart()
    topic.await_tiers("r")
    topic.delete()
    for secret in (store.SECRET, "wrong-secret"):
        assert secret not in text + region.logged()


def check_driver(folder, name, store):
    store.wait()
    region = TieredRegion(folder, store, name, prefix="tier/1", **AT_ONCE)
    try:
        before_start = doctor("--config", region.config, "--data", folder / "unused", variables=store.variables)
        for levels, text in (before_start, diagnose(region)):
            assert levels == {"ok"} and "write, read, list, delete" in text, text
        assert store.objects() == []
        # Three ledgers of several blocks, and three that are smaller than one.
        topics = [Topic(region, "large", 150_000), Topic(region, "small")]
        for topic in topics:
            topic.publish(70)
        for topic in topics:
            topic.await_tiers("rrrl")
        assert {key.rsplit("/", 1)[0] for key in store.objects()} == {f"tier/1/{name}/public/default"}
        region.restart()
        for topic in topics:
            topic.check()
            # The restart has closed the last ledger. The object of an interrupted upload would stay for 15 minutes.
            topic.await_tiers("rrro")
        fetched = 'meridian_offload_cache_reads_total{cluster="' + name + '",source="store"} '
        until("the reads are counted", lambda: int(region.http("GET", "/metrics").split(fetched)[1].split()[0]) >= 2)
        assert "tiered storage" not in region.logged(), region.logged()
        if store.proxy:
            check_wrong_credentials(region, store)
        for topic in topics:
            topic.delete()
        until("the objects are deleted", lambda: store.objects() == [], 60)
    finally:
        region.kill()


def main():
    folder = Path(sys.argv[1])
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        stores = {"s3": SeaweedFS(folder, stack), "azure": Azurite(folder, stack), "gcs": Google(folder, stack)}
        stores["directory"] = Directory(folder)
        for check in [pool.submit(check_driver, folder, name, store) for name, store in stores.items()]:
            check.result()


if __name__ == "__main__":
    main()
