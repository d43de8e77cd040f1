package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.scheduling.annotation.EnableScheduling;

/** Reserves stock for orders from Kafka. Retry topics need a scheduler. */
@SpringBootApplication
@EnableScheduling
public class Inventory {
  public static void main(String[] args) {
    SpringApplication.run(Inventory.class, args);
  }
}
