"""The Python client of gap_trials.py, which describes the commands on standard input."""

import os
import sys

import pulsar

LAST = 200


class Trial:
    def __init__(self, client, topic):
        self.cumulative, self.first = topic.endswith("cumulative"), None
        self.consumer = client.subscribe(topic, "s", replicate_subscription_state_enabled=True)
        self.producer = client.create_producer(topic, batching_enabled=True, batching_max_messages=10)
        for number in range(LAST):
            self.producer.send_async(str(number).encode(), None)
        self.producer.flush()

    def receive_through(self, number):
        """Receives and acknowledges messages until the one with this number, and returns their numbers."""
        received = []
        acknowledge = self.consumer.acknowledge_cumulative if self.cumulative else self.consumer.acknowledge
        while received[-1:] != [str(number)]:
            message = self.consumer.receive(60_000)
            self.first = self.first or message.message_id()
            acknowledge(message)
            received.append(message.data().decode())
        return received

    def start(self):
        return self.receive_through(4)

    def seek(self):
        self.consumer.seek(self.first)
        return []

    def drain(self):
        return self.receive_through(LAST - 1)

    def finish(self):
        self.producer.send(str(LAST).encode())
        received = self.receive_through(LAST)
        self.producer.close()
        self.consumer.close()
        return received


def main():
    client, trials = pulsar.Client(sys.argv[1], logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error)), {}
    for line in sys.stdin:
        command, topic = line.split()
        if command == "start":
            trials[topic] = Trial(client, topic)
        print("received", *getattr(trials[topic], command)(), flush=True)


main()
os._exit(0)
