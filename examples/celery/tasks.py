"""Reserve stock for orders, once for each task id. The switches are in examples/README.md."""

import os
from datetime import UTC, datetime
from typing import Any

import psycopg
from celery import Celery, Task, signals
from celery.worker.consumer import Consumer
from celery.worker.request import Request
from kombu import Exchange, Message, Queue

DEFECT = os.environ.get("DEFECT")
QUEUE_TYPE = os.environ.get("QUEUE_TYPE", "classic")
ON_CONFLICT = (
    "DO UPDATE SET message_id = excluded.message_id" if DEFECT == "not-idempotent" else "DO NOTHING"
)
# One statement, so the task id and the reservation are committed together.
RESERVE = f"""
    WITH claim AS (
        INSERT INTO processed_messages (message_id) VALUES (%s)
        ON CONFLICT (message_id) {ON_CONFLICT} RETURNING message_id)
    INSERT INTO reservations (message_id, order_id, sku, count)
    SELECT message_id, %s, %s, %s FROM claim"""

PARKING = Queue("celery.parking", queue_arguments={"x-queue-type": QUEUE_TYPE})
WORK = Queue(
    "celery",
    Exchange("celery", type="topic"),  # native delayed delivery cannot use a direct one
    routing_key="celery",
    queue_arguments={
        "x-queue-type": QUEUE_TYPE,
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": PARKING.name,
    },
)

app = Celery("tasks")  # the broker is CELERY_BROKER_URL
app.conf.update(
    task_queues=[WORK],
    task_default_exchange_type="topic",
    task_acks_late=True,
    task_reject_on_worker_lost=True,
    task_acks_on_failure_or_timeout=False,  # a failed task is rejected, and so dead-lettered
    broker_transport_options={"confirm_publish": True},
    worker_consumer="tasks:ParkingConsumer",
)


class ParkingConsumer(Consumer):
    """Dead-letters a message that cannot be decoded. Celery's own consumer acks it."""

    def on_decode_error(self, message: Message, exc: Exception) -> None:
        task_id = str(message.headers.get("id"))
        log("delivered", task_id)
        message.reject()
        log("parked", task_id)


class DatabaseTask(Task):
    """Keeps one connection for each worker process."""

    connection: psycopg.Connection | None = None

    @property
    def db(self) -> psycopg.Connection:
        if self.connection is None or self.connection.closed:
            self.connection = psycopg.connect(
                os.environ["DATABASE_URL"], autocommit=True, connect_timeout=5
            )
        return self.connection

    def on_retry(self, exc: Exception, task_id: str, *_: Any) -> None:
        log("failed", f"{task_id} {type(exc).__name__}")

    def on_failure(self, exc: Exception, task_id: str, *_: Any) -> None:
        log("parked", f"{task_id} {type(exc).__name__}")


@app.task(
    base=DatabaseTask,
    bind=True,
    autoretry_for=(psycopg.OperationalError,),
    retry_backoff=int(os.environ.get("RETRY_SECONDS", "1")),
    retry_jitter=False,
    max_retries=10,
)
def reserve(self: DatabaseTask, order_id: str, count: int, sku: str | None = None) -> None:
    if DEFECT == "crash" and sku is None:
        os._exit(1)  # as when the process runs out of memory
    rows = self.db.execute(RESERVE, (self.request.id, order_id, sku, count)).rowcount
    log("applied" if rows else "duplicate", self.request.id)


@signals.worker_init.connect
def declare_parking(**_: Any) -> None:
    """The worker would consume this queue if it were in task_queues."""
    with app.connection_for_write() as connection:
        PARKING.declare(channel=connection.default_channel)


@signals.task_received.connect
def log_delivery(request: Request, **_: Any) -> None:
    log("delivered", request.id)


def log(event: str, detail: str) -> None:
    """Write a line at once, so that those of several processes do not mix."""
    os.write(1, f"{datetime.now(UTC).isoformat()} {event} {detail}\n".encode())
