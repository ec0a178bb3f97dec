"""Computes account balances from all past events, and then keeps them current. Usage: python balances.py [SERVICE_URL]"""

import json
import sys
from collections import Counter

import pulsar

url = sys.argv[1] if len(sys.argv) > 1 else "pulsar://localhost:6650"
client = pulsar.Client(url, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))
# A reader stores nothing on the server, so every start replays the whole topic.
reader = client.create_reader("bank/accounts/events", pulsar.MessageId.earliest)
balances: Counter[str] = Counter()


def apply(message: pulsar.Message) -> None:
    event = json.loads(message.data())
    balances[event["account"]] += event["amount"]


replayed = 0
while reader.has_message_available():
    apply(reader.read_next())
    replayed += 1
print(f"replayed {replayed} events: {dict(balances)}", flush=True)

# The same reader continues, so no event is missed or applied twice between the history and live traffic.
try:
    while True:
        apply(reader.read_next())
        print(f"live: {dict(balances)}", flush=True)
except KeyboardInterrupt, pulsar.Interrupted:
    client.close()
