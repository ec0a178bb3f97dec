"""A customer's application, which publishes as fast as it can. Usage: python app.py TOKEN_FILE TOPIC [SERVICE_URL]"""

import sys
import time
from pathlib import Path

import pulsar

MESSAGES = 100

token, topic = Path(sys.argv[1]).read_text().strip(), sys.argv[2]
url = sys.argv[3] if len(sys.argv) > 3 else "pulsar://localhost:6650"
client = pulsar.Client(
    url, authentication=pulsar.AuthenticationToken(token), logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error)
)

try:
    producer = client.create_producer(topic)
    started = time.monotonic()
    for number in range(MESSAGES):
        # Above the quota, send() takes longer. It does not fail, and no message is dropped.
        producer.send(f"click {number}".encode())
    print(f"published {MESSAGES} messages in {time.monotonic() - started:.1f} s")
except pulsar.AuthorizationError:
    sys.exit(f"not authorized to publish to {topic}")
finally:
    client.close()
