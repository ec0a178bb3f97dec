"""Connectors follow a switchover exactly, and a source reads again what a lost region had not replicated."""

from endpoint import Endpoint
from fixture import FOLDER, Connectors, eventually, grants, texts
from region import Region, joined

NAMESPACE = "acme/orders"


def main() -> None:
    east, west = (Connectors(region, "source", NAMESPACE) for region in joined(FOLDER, *grants()).values())
    remote, endpoint, sinks = Connectors(Region(FOLDER, "other"), "source"), Endpoint(), Connectors(east.node, "sink", NAMESPACE)

    def kept() -> int:
        return int(remote.admin("GET", "log/stats")["subscriptions"]["own"]["msgBacklog"])

    east.retain()
    east.geo("set-primary", "--to", "east")
    remote.admin("PUT", "log")
    url = f"pulsar://127.0.0.1:{remote.node.ports['pulsar']}"
    east.create("copy", "pulsar", configs={"serviceUrl": url, "topics": "log", "subscriptionName": "own"})
    sinks.create("call", "http", configs={"url": endpoint.url}, inputs=[east.topic("copy-out")])
    east.node.http("PUT", "/admin/v2/namespaces/acme/local", {"replication_clusters": ["east"]})
    east.create("local", "pulsar", configs={"serviceUrl": url, "topics": "log"}, topicName="acme/local/log")
    remote.send("log", "z")
    east.reports("local", "acme/local/log is not replicated")
    east.call("DELETE", "local")
    remote.send("log", "ab")
    eventually(endpoint.accepted, list("zab"))
    eventually(lambda: east.admin("GET", "copy-out/stats")["subscriptions"][f"{NAMESPACE}/call"]["msgBacklog"], 0)
    east.geo("switchover", "--to", "west", "--pause", "9s")
    remote.send("log", "cd")
    eventually(endpoint.accepted, list("zabcd"))
    eventually(kept, 0)

    # Replication of the messages nearly stops, while that of the positions goes on.
    west.throttle_replication("copy-out")
    for text in "efgh":
        remote.send("log", text)
        eventually(lambda: endpoint.accepted()[-1], text)
    eventually(lambda: east.call("GET", "copy/positions"), west.call("GET", "copy/positions"))
    assert kept() >= west.admin("GET", "copy-out/stats")["replication"]["east"]["replicationBacklog"] > 0
    west.node.kill()
    east.geo("failover", "--to", "east")
    remote.send("log", "i")
    output, got = east.subscribe("copy-out"), []
    while "i" not in got:
        got += texts(output, 1)
    assert list(dict.fromkeys(got)) == list("zabcdefghi") and got.count("d") == 1, got
    eventually(lambda: endpoint.accepted()[-1], "i")
    assert kept() > 0, "the other cluster keeps what only one region has"
    east.node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/replication", ["east"])
    eventually(kept, 0)
    for api in (east, west, sinks, remote):
        api.client.close()
    east.node.stop()
    remote.node.stop()


if __name__ == "__main__":
    main()
