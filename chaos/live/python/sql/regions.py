"""Queries of a table of latest values that two regions publish to."""

from fixture import FOLDER, Sql, run_checks
from region import joined, until


def late_messages_do_not_replace_newer_values(regions):
    east, west = (Sql(region, "acme/orders") for region in regions.values())

    def send(sql, keys, value):
        producer = sql.producer("stock")
        for key in keys:
            producer.send(value, partition_key=key)
        producer.close()

    east.node.stop()
    send(west, "abc", b"old")
    west.node.stop()
    east.node.start()
    send(east, "a", b"new")
    east.commit("stock", 1, mode="latest")
    send(east, "b", b"new")
    west.node.start()
    query = "select __key, value::text from stock order by 1"
    until("the late messages have arrived", lambda: ["c", "old"] in east.rows(query), 60)
    east.returns(query, [["a", "new"], ["b", "new"], ["c", "old"]])
    east.returns("select __key from stock where __offset > 0 order by 1", [["b"], ["c"]])


if __name__ == "__main__":
    both = joined(FOLDER, "--worker", f"--tables={FOLDER / 'tables'}")
    run_checks([late_messages_do_not_replace_newer_values], both, lambda: [region.stop() for region in both.values()])
