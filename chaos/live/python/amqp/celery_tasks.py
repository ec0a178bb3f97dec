"""An ordinary Celery application, for `celery_worker.py`. `CELERY_BROKER_URL` names its broker."""

from celery import Celery

app = Celery("celery_tasks", backend="rpc://")


@app.task
def add(left, right):
    return left + right


@app.task(bind=True, acks_late=True)
def flaky(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0.1)
    return task.request.retries
