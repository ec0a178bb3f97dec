"""Two tenants flood one node, and only one has write caching. They get about the same throughput."""

import sys
from concurrent.futures import ThreadPoolExecutor

from kafka.kafka_clients import run_checks
from region import Region
from wire import payload

BODY, IN_FLIGHT, TOTAL = payload(bytes(256 << 10)), 40, 1500


def flood(tenant, receipts):
    with node.raw().log_in() as connection:
        connection.ask("producer", topic=f"persistent://{tenant}/default/flood", producer_id=1)
        for number in range(TOTAL):
            if number >= IN_FLIGHT:
                connection.wait_for("send_receipt")
                receipts.append(tenant)
            if len(receipts) >= TOTAL:
                return
            connection.send("send", BODY, producer_id=1, sequence_id=number)


def shares():
    node.http("PUT", "/admin/v2/tenants/cached", {"adminRoles": [], "allowedClusters": [node.name]})
    node.http("PUT", "/admin/v2/namespaces/cached/default")
    node.http("POST", "/admin/v2/namespaces/cached/default/writeCaching", True)
    receipts = []
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda tenant: flood(tenant, receipts), ("cached", "public")))
    share = receipts.count("cached") / len(receipts)
    assert 0.35 < share < 0.65, share


if __name__ == "__main__":
    node = Region(sys.argv[1])
    run_checks([shares], [node])
