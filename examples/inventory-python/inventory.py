"""Reserve stock for orders.

This service consumes order.created events from RabbitMQ, and adds to a counter in PostgreSQL.
A message may be delivered several times; it is counted once. A process handles one message at a
time, so start several. $DEFECT switches on a deliberate bug; see examples/README.md.

It is an example of a service to put under load, and knows nothing of the tool that does it.
"""

import contextlib
import json
import logging
import os
import signal
import time

import pika
import psycopg

QUEUE = "inventory.orders"
# Where a message waits for its next attempt. The delays are in definitions.json.
RETRIES = [f"{QUEUE}.retry.2s", f"{QUEUE}.retry.10s", f"{QUEUE}.retry.1m"]
DEFECT = os.environ.get("DEFECT")

log = logging.getLogger("inventory")


class Service:
    def __init__(self, broker, database, prefetch):
        self.broker = broker
        self.database = database
        self.prefetch = prefetch
        self.db = None
        self.stopping = False

    def stop(self, *_):
        self.stopping = True

    def run(self):
        while not self.stopping:
            try:
                self.consume()
            except pika.exceptions.AMQPError as error:
                log.warning("connecting again: %r", error)
                time.sleep(1)

    def consume(self):
        """Handle messages until the service is to stop. Those that it still holds go back."""
        # Pika 1.5 deprecates this class, but the publish of its successor cannot wait for a confirm.
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_qos(prefetch_count=self.prefetch)
            for method, properties, body in channel.consume(QUEUE, inactivity_timeout=0.5):
                if method:
                    self.handle(channel, method.delivery_tag, properties, body)
                if self.stopping:
                    return

    def handle(self, channel, tag, properties, body):
        try:
            self.reserve(read_order(properties, body))
        except (ValueError, psycopg.DataError) as error:  # no later attempt can handle it
            park(channel, tag, properties, error)
        except psycopg.Error as error:
            retry(channel, tag, properties, body, error)
        else:
            channel.basic_ack(tag)

    def reserve(self, order):
        """Note the message and take the stock in one transaction, so both happen or neither."""
        if self.db is None or self.db.closed:  # closed also means that it was lost
            self.db = psycopg.connect(self.database, autocommit=True, connect_timeout=5)
        # Without a transaction, each statement commits by itself.
        with contextlib.nullcontext() if DEFECT == "two-commits" else self.db.transaction():
            noted = self.db.execute(
                """INSERT INTO processed_messages (message_id) VALUES (%(message_id)s)
                   ON CONFLICT DO NOTHING""",
                order,
            )
            if noted.rowcount == 0:
                return  # the message was handled before
            self.db.execute(  # if there is not enough, the order is refused
                """UPDATE stock SET reserved = reserved + %(count)s
                   WHERE sku = %(sku)s AND available - reserved >= %(count)s""",
                order,
            )


def read_order(properties, body):
    match properties.message_id, json.loads(body):
        case (
            str(message_id),
            {"order_id": str(order_id), "sku": str(sku), "count": int(count)},
        ) if count > 0:
            return {"message_id": message_id, "order_id": order_id, "sku": sku, "count": count}
    raise ValueError("a message id, order_id, sku and count are needed")


def retry(channel, tag, properties, body, error):
    """Send a copy to the next retry queue. After the last one the message is parked."""
    headers = properties.headers or {}
    failures = headers.get("x-attempt", 0)
    if failures >= len(RETRIES):
        park(channel, tag, properties, error)
        return
    properties.headers = {**headers, "x-attempt": failures + 1, "x-error": str(error)[:200]}
    # This returns when the queue has the copy. To ack before that could lose the message.
    channel.basic_publish("", RETRIES[failures], body, properties, mandatory=True)
    channel.basic_ack(tag)


def park(channel, tag, properties, error):
    log.warning("message %s is parked: %s", properties.message_id, error)
    channel.basic_reject(tag, requeue=False)  # the queue dead-letters to the parking queue


def main():
    logging.basicConfig(format="%(asctime)s %(message)s")
    service = Service(
        broker=os.environ["AMQP_URL"],
        database=os.environ["DATABASE_URL"],
        prefetch=int(os.environ.get("PREFETCH", "16")),
    )
    signal.signal(signal.SIGTERM, service.stop)
    signal.signal(signal.SIGINT, service.stop)
    service.run()


if __name__ == "__main__":
    main()
