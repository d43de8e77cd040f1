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
type Defaults string

func (def Defaults) unsupported(what string) error {
	return fmt.Errorf("%s: %w by %s", what, errors.ErrUnsupported, string(def))
}

// UnsupportedDisruption returns a disruption whose Inject fails with errors.ErrUnsupported.
func (def Defaults) UnsupportedDisruption(what string) Disruption {
	return Disruption{
		Inject: func(context.Context) (func(context.Context) error, error) { return nil, def.unsupported(what) },
		Ping:   func(context.Context) error { return nil },
	}
}

// Unacked implements Namespace. It is unsupported.
func (def Defaults) Unacked(context.Context, string) (int, error) {
	return 0, def.unsupported("read queue statistics")
}

// DiedAt implements Namespace. It reads the header that the driver set when it parked the message.
func (Defaults) DiedAt(d *broker.Delivery) time.Time {
	micros, err := strconv.ParseInt(broker.BaggageHeader(d.Baggage, broker.HeaderDiedAt), 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMicro(micros)
}

// Header implements Namespace. It finds only the headers that spillway does not define.
func (Defaults) Header(d *broker.Delivery, name string) string {
	return broker.BaggageHeader(d.Baggage, name)
}

// NotAudited implements Namespace. Everything can be audited.
func (Defaults) NotAudited() []string { return nil }

// Created implements Namespace. Everything is in the run's own scope.
func (Defaults) Created() []Resource { return nil }

// RemoveDelays implements Breakable. It is unsupported.
func (def Defaults) RemoveDelays() Disruption {
	return def.UnsupportedDisruption("remove retry delays")
}

// ConnectionCloser implements Breakable. It returns nil: connections cannot be closed.
func (Defaults) ConnectionCloser([]string, func(context.Context, string) error) func(context.Context) (bool, error) {
	return nil
}

// CloseExternalClients implements Breakable. It is unsupported.
func (def Defaults) CloseExternalClients(context.Context) (int, error) {
	return 0, def.unsupported("close connections")
}

// Leader implements Breakable. It is unsupported.
func (def Defaults) Leader(context.Context) (string, error) {
	return "", def.unsupported("find the queue leader")
}

// NodesDown implements Breakable. It always returns 0.
func (Defaults) NodesDown(context.Context) int { return 0 }

// Close implements Namespace. It does nothing, because the Broker owns the admin client.
func (Defaults) Close() {}
