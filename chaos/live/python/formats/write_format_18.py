"""Writes the test data of format 18 into OUT: what `kept.py` writes, with the ledgers of public/default in journals."""

from typing import Any

from formats.with_store import write_test_data
from kept import BACKLOG, fill


def fill_all(server: Any) -> Any:
    server.http("POST", "/admin/v2/namespaces/public/default/storageClass", "object")
    return fill(server)


write_test_data(fill_all, BACKLOG)
