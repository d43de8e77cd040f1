"""Reserve stock for orders, once for each message id. The switches are in examples/README.md."""

import os
import threading
from datetime import UTC, datetime
from typing import Any

import dramatiq
import psycopg
from dramatiq.brokers.rabbitmq import RabbitmqBroker
from dramatiq.middleware import CurrentMessage

# One statement, so the message id and the reservation are committed together.
RESERVE = """
    WITH claim AS (
        INSERT INTO processed_messages (message_id) VALUES (%s)
        ON CONFLICT DO NOTHING RETURNING message_id)
    INSERT INTO reservations (message_id, order_id, sku, count)
    SELECT message_id, %s, %s, %s FROM claim"""


class DeliveryLog(dramatiq.Middleware):
    def before_process_message(self, broker: dramatiq.Broker, message: Any) -> None:
        log("delivered", message.message_id)

    def after_process_message(
        self,
        broker: dramatiq.Broker,
        message: Any,
        *,
        result: Any = None,
        exception: BaseException | None = None,
    ) -> None:
        if exception:
            log("failed", f"{message.message_id} {type(exception).__name__}")

    def after_nack(self, broker: dramatiq.Broker, message: Any) -> None:
        log("parked", message.message_id)


class Database(threading.local):
    """Keeps one connection for each worker thread."""

    connection: psycopg.Connection | None = None

    def connect(self) -> psycopg.Connection:
        if self.connection is None or self.connection.closed:
            self.connection = psycopg.connect(
                os.environ["DATABASE_URL"], autocommit=True, connect_timeout=5
            )
        return self.connection


database = Database()
rabbitmq = RabbitmqBroker(url=os.environ["AMQP_URL"], confirm_delivery=True)
rabbitmq.add_middleware(CurrentMessage())
rabbitmq.add_middleware(DeliveryLog())
dramatiq.set_broker(rabbitmq)


@dramatiq.actor(
    min_backoff=int(os.environ.get("RETRY_SECONDS", "1")) * 1000,
    throws=(TypeError, psycopg.IntegrityError, psycopg.DataError),  # no retry would succeed
)
def reserve(order_id: str, sku: str, count: int) -> None:
    message = CurrentMessage.get_current_message()
    assert message is not None
    rows = database.connect().execute(RESERVE, (message.message_id, order_id, sku, count)).rowcount
    log("applied" if rows else "duplicate", message.message_id)


def log(event: str, detail: str) -> None:
    """Write a line at once, so that those of several threads do not mix."""
    os.write(1, f"{datetime.now(UTC).isoformat()} {event} {detail}\n".encode())
