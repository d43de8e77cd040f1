-- The inbox: one row for each message that was handled.
CREATE TABLE processed_messages (
    message_id   text PRIMARY KEY,
    processed_at timestamptz NOT NULL DEFAULT clock_timestamp()
);

CREATE TABLE reservations (
    message_id text NOT NULL,
    order_id   text NOT NULL,
    sku        text NOT NULL,
    count      integer NOT NULL CHECK (count BETWEEN 1 AND 1000)
);
