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
		session: session{closes: make(chan *amqp.Error, 1), done: make(chan struct{})},
		out:     make(chan []*broker.Delivery, 1), cancels: make(chan string, 1),
	}
	in, ended := make(chan amqp.Delivery), make(chan struct{})
	go func() {
		defer close(ended)
		c.run(in)
	}()
	c.cancels <- "c"
	close(in)
	for i := range 48 {
		select {
		case c.cancels <- "c":
		case <-time.After(patience):
			t.Fatalf("nobody takes cancel %d", i+2)
		}
	}
	close(c.cancels)
	close(c.closes)
	<-ended
	if err := c.Err(); !errors.Is(err, broker.ErrConsumerCancelled) {
		t.Errorf("the epoch ended with %v", err)
	}
}
