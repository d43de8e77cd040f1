package example;

import java.time.Instant;
import org.apache.kafka.clients.consumer.Consumer;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.retrytopic.TopicSuffixingStrategy;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.stereotype.Component;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** Makes one reservation for each order, however often its record is delivered. */
@Component
class OrderListener {
  record Order(String orderId, String sku, int count) {}

  // One statement, so the message id and the reservation are committed together.
  private static final String RESERVE = """
      WITH claim AS (INSERT INTO processed_messages (message_id) VALUES (?) ON CONFLICT DO NOTHING RETURNING message_id)
      INSERT INTO reservations (message_id, order_id, sku, count) SELECT message_id, ?, ?, ? FROM claim""";

  private final JdbcTemplate jdbc;
  private final JsonMapper json;
  private final boolean commitFirst;

  OrderListener(JdbcTemplate jdbc, JsonMapper json, Environment defects) {
    this.jdbc = jdbc;
    this.json = json;
    jdbc.execute("SELECT FROM reservations LIMIT 0"); // fail at startup if the database is not set up
    commitFirst = defects.matchesProfiles("commit-first");
  }

  @RetryableTopic(
      attempts = "3",
      backOff = @BackOff(delay = 1000, multiplier = 4),
      topicSuffixingStrategy = TopicSuffixingStrategy.SUFFIX_WITH_INDEX_VALUE,
      autoCreateTopics = "false",
      exclude = {JacksonException.class, DataIntegrityViolationException.class},
      traversingCauses = "true")
  @KafkaListener(topics = "${TOPIC}", groupId = "${spring.kafka.consumer.group-id}")
  void created(String body, @Header("message-id") String id, Consumer<?, ?> consumer) {
    log("delivered", id);
    if (commitFirst) {
      consumer.commitSync(); // everything that the last poll returned
    }
    Order order = json.readValue(body, Order.class);
    int rows = jdbc.update(RESERVE, id, order.orderId(), order.sku(), order.count());
    log(rows == 1 ? "applied" : "duplicate", id);
  }

  private static void log(String event, String id) {
    System.out.println(Instant.now() + " " + event + " " + id);
  }
}
