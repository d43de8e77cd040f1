package example;

import java.util.List;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.DirectExchange;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.TopicExchange;
import org.springframework.amqp.rabbit.config.ContainerCustomizer;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory.ConfirmType;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecovererWithConfirms;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.amqp.support.converter.MessageConversionException;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.rabbitmq.autoconfigure.RabbitListenerRetrySettingsCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.messaging.MessageHandlingException;
import tools.jackson.databind.json.JsonMapper;

/** Reserves stock for orders: the queues, retries and error handling of {@link OrderListener}. */
@SpringBootApplication
public class Inventory {
  public static void main(String[] args) {
    SpringApplication.run(Inventory.class, args);
  }

  @Bean
  Declarables queues() {
    var orders = new TopicExchange("orders");
    var errors = new DirectExchange("errors");
    var work = new Queue("inventory.orders");
    var parking = new Queue("inventory.orders.error");
    return new Declarables(orders, errors, work, parking,
        BindingBuilder.bind(work).to(orders).with("order.created"),
        BindingBuilder.bind(parking).to(errors).with("error"));
  }

  @Bean
  MessageConverter converter(JsonMapper mapper) {
    return new JacksonJsonMessageConverter(mapper);
  }

  /** Retries every error except those of an invalid message. */
  @Bean
  RabbitListenerRetrySettingsCustomizer retryPolicy() {
    return settings -> settings.setExceptionExcludes(List.of(
        MessageConversionException.class, MessageHandlingException.class, DataIntegrityViolationException.class));
  }

  /** Parks a message after its last attempt. The original is acked only once the copy is confirmed. */
  @Bean
  MessageRecoverer recoverer(RabbitTemplate template, Environment defects) {
    MessageRecoverer republish = defects.matchesProfiles("unroutable")
        ? new RepublishMessageRecoverer(template, "errors", "unbound")
        : new RepublishMessageRecovererWithConfirms(template, "errors", "error", ConfirmType.CORRELATED);
    return (message, cause) -> {
      republish.recover(message, cause);
      OrderListener.log("parked", message.getMessageProperties().getMessageId());
    };
  }

  /** Logs each delivery once, however many attempts follow. */
  @Bean
  ContainerCustomizer<SimpleMessageListenerContainer> deliveryLog() {
    return container -> container.addAfterReceivePostProcessors(message -> {
      OrderListener.log("delivered", message.getMessageProperties().getMessageId());
      return message;
    });
  }
}
