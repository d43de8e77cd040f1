package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"spillway/internal/broker"
)

// Defaults implements the Namespace methods that are the same on all brokers other than RabbitMQ.
// Most return an empty result or errors.ErrUnsupported. Drivers embed it and override what they
// support. Its value is the broker's product name.
type Lacks string

func (l Lacks) unsupported(what string) error {
	return fmt.Errorf("%s: %w by %s", what, errors.ErrUnsupported, string(l))
}

// UnsupportedDisruption returns a disruption whose Inject fails with errors.ErrUnsupported.
func (l Lacks) Impossible(what string) Disruption {
	return Disruption{
		Hold: func(context.Context) (func(context.Context) error, error) { return nil, l.unsupported(what) },
		Ping: func(context.Context) error { return nil },
	}
}

// Traffic implements Namespace.
func (l Lacks) Traffic(context.Context, string) (Traffic, error) {
	return Traffic{}, l.unsupported("read queue traffic counters")
}

// DiedAt implements Namespace. It reads the header that the driver set when it parked the message.
func (Lacks) DiedAt(d *broker.Delivery) time.Time {
	micros, err := strconv.ParseInt(broker.HeaderIn(d.Baggage, broker.HeaderDiedAt), 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMicro(micros)
}

// Header implements Namespace.
func (Lacks) Header(d *broker.Delivery, name string) string { return broker.HeaderIn(d.Baggage, name) }

// NotAudited implements Namespace. Everything can be audited.
func (Lacks) NotAudited() []string { return nil }

// Created implements Namespace. Everything is in the run's own scope.
func (Lacks) Made() []Resource { return nil }

// RemoveDelays implements Breakable.
func (l Lacks) ForgetDelays() Disruption { return l.Impossible("remove retry delays") }

// ConnectionCloser implements Breakable.
func (Lacks) Closer([]string, func(context.Context, string) error) func(context.Context) (bool, error) {
	return nil
}

// CloseExternalClients implements Breakable.
func (l Lacks) CloseGuests(context.Context) (int, error) {
	return 0, l.unsupported("close connections")
}

// Leader implements Breakable.
func (l Lacks) Leader(context.Context) (string, error) {
	return "", l.unsupported("find the queue leader")
}

// NodesDown implements Breakable.
func (Lacks) Missing(context.Context) int { return 0 }

// Close implements Namespace. It does nothing, because the Broker owns the admin client.
func (Lacks) Close() {}
