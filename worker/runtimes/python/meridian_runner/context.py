"""Pulsar's `Context` API. Methods and parameters have Pulsar's names."""

from __future__ import annotations

import logging
import struct
import time
from collections.abc import Callable
from typing import Any

from .channel import (
    ACK,
    CALL,
    DELETE,
    GET,
    INCREMENT,
    MESSAGE_ID,
    METRIC,
    ONE_WAY_CALL,
    PUT,
    Channel,
    Message,
    field,
    publish_call,
)
from .loader import resolve
from .serialization import DEFAULT_SERDE, load_serde

MESSAGE_OPTIONS = ("properties", "partition_key", "event_timestamp", "deliver_at", "deliver_after")


class Context:
    # The current message, or the last one of a window.
    message: Message

    def __init__(self, channel: Channel, info: dict[str, Any], config: dict[str, Any]) -> None:
        self._channel, self._info, self._config = channel, info, config

    def get_message_id(self) -> Any:
        ledger, entry, partition, batch_index = self.message.id
        return resolve("pulsar.MessageId")(partition, ledger, entry, batch_index)

    def get_message_partition_index(self) -> int:
        return int(self.message.id[2])

    def get_message_sequence_id(self) -> int:
        """Pulsar derives it from the ledger and the entry, not from the producer's sequence ID."""
        return int(self.message.id[0] << 28 | self.message.id[1])

    def get_message_key(self) -> str:
        return self.message.key

    get_partition_key = get_message_key

    def get_ordering_key(self) -> str:
        return self.message.ordering_key.decode()

    def get_message_eventtime(self) -> int:
        return self.message.event_time

    def get_message_properties(self) -> dict[str, str]:
        return dict(self.message.properties)

    def get_current_message_topic_name(self) -> str:
        return self.message.topic

    def get_function_tenant(self) -> str:
        return str(self._info["tenant"])

    def get_function_namespace(self) -> str:
        return str(self._info["namespace"])

    def get_function_name(self) -> str:
        return str(self._info["name"])

    def get_function_id(self) -> str:
        return str(self._info["functionId"])

    def get_instance_id(self) -> str:
        return str(self._info["instanceId"])

    def get_function_version(self) -> str:
        return str(self._info["version"])

    def get_input_topics(self) -> list[str]:
        return list(self._config["inputSpecs"])

    def get_output_topic(self) -> str:
        return self._info["output"] or ""

    def get_output_serde_class_name(self) -> str:
        return self._config.get("outputSerdeClassName") or ""

    def get_logger(self) -> logging.Logger:
        return logging.getLogger()

    def get_user_config_value(self, key: str) -> Any:
        return self._info["userConfig"].get(key)

    def get_user_config_map(self) -> Any:
        return self._info["userConfig"]

    def get_secret(self, secret_name: str) -> Any:
        return self._info["secrets"].get(secret_name)

    def record_metric(self, metric_name: str, metric_value: float) -> None:
        self._channel.send(ONE_WAY_CALL, METRIC + field(metric_name) + struct.pack("<d", metric_value))

    def publish(
        self,
        topic_name: str,
        message: object,
        serde_class_name: str = DEFAULT_SERDE,
        properties: dict[str, str] | None = None,
        compression_type: object = None,
        callback: Callable[[Any, Any], object] | None = None,
        message_conf: dict[str, Any] | None = None,
    ) -> None:
        options = {name: value for name, value in (message_conf or {}).items() if value is not None and value is not False}
        for name in options:
            if name not in MESSAGE_OPTIONS:
                raise ValueError(f"message_conf does not support '{name}'; use only {', '.join(MESSAGE_OPTIONS)}")
        if "deliver_after" in options:
            options["deliver_at"] = int((time.time() + options["deliver_after"].total_seconds()) * 1000)
        value = bytes(load_serde(serde_class_name).serialize(message))
        key, times = options.get("partition_key"), (options.get("event_timestamp", 0), options.get("deliver_at", 0))
        call = publish_call(str(topic_name), value, key, properties or options.get("properties", {}), *times)
        self._channel.send(ONE_WAY_CALL, call)
        if callback:
            # What the callback does takes effect together with the message, after the invocation.
            callback(resolve("pulsar.Result").Ok, resolve("pulsar.MessageId")())

    def ack(self, msgid: Any, topic: str) -> None:
        if msgid.partition() >= 0 and not topic.endswith(f"-partition-{msgid.partition()}"):
            topic += f"-partition-{msgid.partition()}"
        position = MESSAGE_ID.pack(msgid.ledger_id(), msgid.entry_id(), msgid.partition(), msgid.batch_index())
        self._channel.send(ONE_WAY_CALL, ACK + field(topic) + position)

    def incr_counter(self, key: str, amount: int) -> None:
        self._channel.send(ONE_WAY_CALL, INCREMENT + field(key) + struct.pack("<q", amount))

    def get_counter(self, key: str) -> int | None:
        value = self.get_state(key)
        if value is not None and len(value) != 8:
            raise ValueError(f"state key '{key}' has a value that is not a counter; read it with get_state")
        return None if value is None else int.from_bytes(value, "big", signed=True)

    def del_counter(self, key: str) -> None:
        self._channel.send(ONE_WAY_CALL, DELETE + field(key))

    def put_state(self, key: str, value: str | bytes) -> None:
        self._channel.send(ONE_WAY_CALL, PUT + field(key) + field(value))

    def get_state(self, key: str) -> bytes | None:
        return self._channel.exchange(CALL, GET + field(key))
