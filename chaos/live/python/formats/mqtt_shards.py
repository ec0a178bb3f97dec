"""The MQTT sessions in the test data of format 16."""

from mqtt import shards

PORT_VARIABLE = "MERIDIAN_SERVER__MQTT_PORT"


def with_address(node):
    node.mqtt_host, port = node.addresses["mqtt"].split(":")
    node.ports["mqtt"] = int(port)
    return node


def create_state(node):
    """Returns the label of the queued messages."""
    shards.create_sessions(with_address(node))
    node.http("POST", f"{shards.ROUTE}/shards", 4)
    shards.wait_for_shards(node, 4)
    shards.publish(node, "kept")
    return "kept"


def check_state(node, label):
    shards.wait_for_shards(node, 4)
    shards.check_sessions(with_address(node), label)
