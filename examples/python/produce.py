"""Publishes three orders. Usage: python produce.py [SERVICE_URL]"""

import sys

import pulsar

url = sys.argv[1] if len(sys.argv) > 1 else "pulsar://localhost:6650"
client = pulsar.Client(url, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))
producer = client.create_producer("orders")

for number in range(1, 4):
    # send() returns when the message is on disk. For throughput, use send_async() with batching.
    message_id = producer.send(f"order {number}".encode(), partition_key=f"customer-{number}")
    print(f"sent order {number} as {message_id}")

client.close()
