"""A Celery worker with default settings: results, countdowns, retries, remote control and a killed server."""

import os
import subprocess
import sys
import time
from pathlib import Path

from celery_tasks import add, app, flaky
from region import until
from services.fixtures import Server, amqp_url, run_checks


def tasks(server):
    os.environ["CELERY_BROKER_URL"] = amqp_url(server)
    command = [sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--concurrency", "1"]
    with (Path(sys.argv[1]) / "worker.log").open("w") as log:
        worker = subprocess.Popen(command, cwd=Path(__file__).parent, stdout=log, stderr=log)
    try:
        # More than the prefetch count: the worker holds them, and must still receive the later tasks.
        for _ in range(6):
            add.apply_async((0, 0), countdown=600)
        assert [add.delay(number, 1).get(60) for number in range(5)] == [1, 2, 3, 4, 5]
        started = time.time()
        assert add.apply_async((1, 2), countdown=0.5).get(30) == 3 and time.time() - started >= 0.5
        assert flaky.delay().get(30) == 2
        server.kill()
        server.start()

        def scheduled():
            with app.connection_for_write() as connection:
                replies = app.control.inspect(limit=1, connection=connection).scheduled() or {}
            return [entry["request"] for entries in replies.values() for entry in entries]

        def redelivered():
            return {task["id"] for task in scheduled() if task["args"] == [0, 0] and task["delivery_info"]["redelivered"]}

        until("the worker reconnects and holds its tasks again", lambda: len(redelivered()) == 6, 60)
    finally:
        worker.terminate()
        worker.wait(30)


if __name__ == "__main__":
    node = Server(sys.argv[1])
    run_checks([tasks], [node], node)
