"""The offline MQTT sessions in the test data of format 22."""

from formats.mqtt_shards import with_address
from mqtt import offline_queues
from mqtt.shards import METERS

MESSAGES = 60


def create_state(node):
    """Returns the number of messages in each queue."""
    offline_queues.go_offline(with_address(node), METERS)
    offline_queues.publish(node, range(MESSAGES))
    offline_queues.wait_for_pages(node, MESSAGES * len(METERS))
    return MESSAGES


def check_state(node, messages):
    offline_queues.wait_for_pages(with_address(node), messages * len(METERS))
    for client_id in METERS:
        offline_queues.assert_resumes(node, client_id, range(messages))
