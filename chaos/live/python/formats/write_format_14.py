"""Writes the test data of format 14 into OUT: what `kept.py` writes, ACLs with a deleted one, a SCRAM user and role quotas."""

from confluent_kafka.admin import AdminClient, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion
from formats.with_kafka import write_test_data
from kafka.kafka_clients import result
from kept import fill
from security.acl_fixtures import ACLS, acl, delete_acls, list_acls
from security.protocol_logins import NAMESPACE

ROLE, PASSWORD, DELETED = "acme.chosen", "a chosen password", "describe topic placed"
KEPT = ("all topic pa*", "deny all topic payroll", "read group *", "write transactional-id a/b", "describe namespace")
ROLE_QUOTAS = "tenants/acme/roleQuotas"


def fill_all(server):
    held = fill(server)
    created = [acl(ROLE, text) for text in (*KEPT, DELETED)]
    server.http("PUT", f"/admin/v2/persistent/{NAMESPACE}/payroll/partitions", 1)
    # Without authorization, only a restore creates ACLs.
    server.http("POST", f"{ACLS}/{NAMESPACE}?restore=true", {"create": created})
    delete_acls(server, ROLE, DELETED)
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": NAMESPACE, "sasl.password": "-"}
    admin = AdminClient({"bootstrap.servers": server.addresses["kafka"], **login})
    credential = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192)
    result(admin.alter_user_scram_credentials([UserScramCredentialUpsertion(ROLE, credential, PASSWORD.encode())]))
    held["acls"] = {
        "created": created,
        "listed": list_acls(server),
        "login": {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": f"{ROLE}@{NAMESPACE}", "sasl.password": PASSWORD},
        "visible": ["parts"],
    }
    server.http("POST", f"/admin/v2/{ROLE_QUOTAS}", {"*": {"publishBytes": 1 << 20}, ROLE: {"dispatchMessages": 500}})
    held["policies"][ROLE_QUOTAS] = server.http("GET", f"/admin/v2/{ROLE_QUOTAS}")
    return held


write_test_data(fill_all)
