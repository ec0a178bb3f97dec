"""Makes every host call, for sdks.py."""

import json
import socket
from pathlib import Path

from meridian_function import Context, Output, Window


def process_window(window: Window, context: Context) -> str:
    for message in window.messages:
        match message.key:
            case "panic":
                raise RuntimeError("on purpose")
            case "oversized":
                context.put("large", bytes(2 << 20))
            case "read":
                return Path(message.text()).read_text()
            case "connect":
                with socket.socket() as connection:
                    connection.connect(("127.0.0.1", int(message.text())))
                return "connected"
        topic = f"{message.topic}-copy"
        context.publish(Output(message.value, topic, message.key, message.properties, message.event_time, message.publish_time))
        context.ack(message.topic, message.id)
        if schema := context.schema(message):
            context.put("schema", json.dumps(schema))
    context.put("new", context.get("old") or b"")
    context.delete("old")
    context.metric("sum", context.increment("count", -7) + context.counter("count"))
    context.log("warn", json.dumps(context.info, separators=(",", ":")))
    print("printed")
    return f"{window.start} {window.end} {context.secret('word')}"
