package rabbit

import (
	"errors"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
)

// TestConsumer_repeatedCancelsDoNotBlock simulates the library, which stops reading while it
// delivers a cancel notification.
func TestConsumer_repeatedCancelsDoNotBlock(t *testing.T) {
	t.Parallel()
	c := &consumer{
		session:    session{channelClosed: make(chan *amqp.Error, 1), done: make(chan struct{})},
		deliveries: make(chan []*broker.Delivery, 1), brokerCancels: make(chan string, 1),
	}
	in, ended := make(chan amqp.Delivery), make(chan struct{})
	go func() {
		defer close(ended)
		c.run(in)
	}()
	c.brokerCancels <- "c"
	close(in)
	for i := range 48 {
		select {
		case c.brokerCancels <- "c":
		case <-time.After(patience):
			t.Fatalf("nobody takes cancel %d", i+2)
		}
	}
	close(c.brokerCancels)
	close(c.channelClosed)
	<-ended
	if err := c.Err(); !errors.Is(err, broker.ErrConsumerCancelled) {
		t.Errorf("the epoch ended with %v", err)
	}
}
