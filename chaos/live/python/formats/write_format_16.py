"""Writes the test data of format 16 into OUT: what `kept.py` writes, and MQTT sessions with queued messages in four shards."""

import os

from formats.mqtt_shards import PORT_VARIABLE, create_state
from formats.with_kafka import write_test_data
from kept import fill

os.environ[PORT_VARIABLE] = "0"
write_test_data(lambda server: {"mqtt": create_state(server)} | fill(server))
