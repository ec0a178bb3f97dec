"""Writes the test data of format 13 into OUT: what `kept.py` writes, and users: a plain, a rotated and a deleted one."""

from formats.with_kafka import write_test_data
from kept import fill

USERS = "/admin/v2/meridian/users/acme"
CENTURY_S = 100 * 365 * 24 * 3600


def fill_all(server):
    held = fill(server)
    plain, replaced, deleted = (server.http("PUT", f"{USERS}/{name}") for name in ("plain", "rotated", "deleted"))
    rotated = [server.http("POST", f"{USERS}/rotated/rotate", {"overlapSeconds": overlap}) for overlap in (0, CENTURY_S)]
    records = {user["name"]: user["record"] for user in server.http("GET", f"{USERS}?records=true")["users"]}
    server.http("DELETE", f"{USERS}/deleted")
    held["users"] = {
        "listed": server.http("GET", USERS)["users"],
        "records": records,
        "valid": [(user["role"], user["secret"]) for user in (plain, *rotated)],
        "ended": [(user["role"], user["secret"]) for user in (replaced, deleted)],
    }
    return held


write_test_data(fill_all)
