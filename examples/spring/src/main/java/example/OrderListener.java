package example;

import java.time.Instant;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.stereotype.Component;

/** Makes one reservation for each order, however often its message is delivered. */
@Component
class OrderListener {
  record Order(String orderId, String sku, int count) {}

  // One statement, so the message id and the reservation are committed together.
  private static final String RESERVE = """
      WITH claim AS (INSERT INTO processed_messages (message_id) VALUES (?) ON CONFLICT (message_id) %s RETURNING message_id)
      INSERT INTO reservations (message_id, order_id, sku, count) SELECT message_id, ?, ?, ? FROM claim""";

  private final JdbcTemplate jdbc;
  private final String reserve;
  private final boolean swallowErrors;

  OrderListener(JdbcTemplate jdbc, Environment defects) {
    this.jdbc = jdbc;
    jdbc.execute("SELECT FROM reservations LIMIT 0"); // fail at startup if the database is not set up
    reserve = RESERVE.formatted(defects.matchesProfiles("not-idempotent") ? "DO UPDATE SET message_id = excluded.message_id" : "DO NOTHING");
    swallowErrors = defects.matchesProfiles("swallow-errors");
  }

  @RabbitListener(queues = "inventory.orders")
  void created(Order order, @Header(AmqpHeaders.MESSAGE_ID) String id) {
    try {
      int rows = jdbc.update(reserve, id, order.orderId(), order.sku(), order.count());
      log(rows == 1 ? "applied" : "duplicate", id);
    } catch (DataAccessException e) {
      log("failed", id + " " + e.getClass().getSimpleName());
      if (!swallowErrors) {
        throw e;
      }
    }
  }

  static void log(String event, String detail) {
    System.out.println(Instant.now() + " " + event + " " + detail);
  }
}
