"""Writes the test data of format 22 into OUT: what `kept.py` writes, and offline MQTT sessions whose queues are in pages."""

import os

from formats.mqtt_pages import create_state
from formats.mqtt_shards import PORT_VARIABLE
from formats.with_kafka import write_test_data
from kept import fill

os.environ[PORT_VARIABLE] = "0"
write_test_data(lambda server: {"mqtt pages": create_state(server)} | fill(server))
