"""Receives and acknowledges three orders. Usage: python consume.py [SERVICE_URL]"""

import sys

import pulsar

url = sys.argv[1] if len(sys.argv) > 1 else "pulsar://localhost:6650"
client = pulsar.Client(url, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))
# Consumers of a Shared subscription divide its messages. The initial position only applies to a new subscription.
consumer = client.subscribe(
    "orders", "billing", consumer_type=pulsar.ConsumerType.Shared, initial_position=pulsar.InitialPosition.Earliest
)

for _ in range(3):
    message = consumer.receive()
    print(f"received {message.data().decode()} from {message.partition_key()}")
    # Acknowledge after processing: if the program crashes before this line, the message is redelivered.
    consumer.acknowledge(message)

client.close()
