"""A short task and a long one, for one-queue.yaml and two-queues.yaml."""

import functools
import os
import time

import psycopg
from celery import Celery, Task

STORE = "INSERT INTO processed_messages (message_id) VALUES (%s) ON CONFLICT DO NOTHING"

app = Celery("documents")  # the broker is CELERY_BROKER_URL
app.conf.task_acks_late = True


@functools.cache
def connection() -> psycopg.Connection:
    """Each worker process connects at its first task."""
    return psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)


def render(task: Task, seconds: float) -> None:
    time.sleep(seconds)
    connection().execute(STORE, (task.request.id,))


@app.task(bind=True)
def receipt(self: Task, **_: object) -> None:
    render(self, 0.01)


@app.task(bind=True)
def report(self: Task, **_: object) -> None:
    render(self, 1)
