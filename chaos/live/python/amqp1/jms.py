"""A Qpid JMS program against one node: `chaos/live/clients/java/jms`."""

import subprocess
import sys

from java_client import CLASSES, FAST_START
from services.fixtures import Server, amqp_url, run_checks

JMS_CLASSES = CLASSES.with_name("java-jms")


def jms_program(server):
    command = ["java", *FAST_START, "-cp", f"{JMS_CLASSES}:{JMS_CLASSES}/*", "JmsProgram", amqp_url(server)]
    subprocess.run(command, check=True, timeout=120)


if __name__ == "__main__":
    if (JMS_CLASSES / "JmsProgram.class").exists():
        node = Server(sys.argv[1])
        run_checks([jms_program], [node], node)
    print("NOT RUN: the Java client could not be made")
