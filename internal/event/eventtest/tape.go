// Package eventtest records the calls that event observers receive.
package eventtest

import (
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Observer receives every kind of event.
type Observer interface {
	event.LoadObserver
	event.WorkObserver
	event.LinkObserver
	event.BreakerObserver
}

// Tape appends every call and its arguments to Calls, prefixed with Name. It is not safe for
// concurrent use.
type Tape struct {
	Name  string
	Calls *[]string
}

func (t Tape) add(what string, args ...any) {
	*t.Calls = append(*t.Calls, fmt.Sprintf("%s %s%+v", t.Name, what, args))
}

// Arrived implements event.LoadObserver.
func (t Tape) Arrived(e event.Arrival) { t.add("Arrived", e) }

// Shed implements event.LoadObserver.
func (t Tape) Shed(seq int64, at time.Duration) { t.add("Shed", seq, at) }

// Sent implements event.LoadObserver.
func (t Tape) Sent(e event.Sent) { t.add("Sent", e) }

// Settled implements event.LoadObserver.
func (t Tape) Settled(e event.Settled) { t.add("Settled", e) }

// Delivered implements event.WorkObserver.
func (t Tape) Delivered(e event.Delivered) { t.add("Delivered", e) }

// Handled implements event.WorkObserver.
func (t Tape) Handled(e event.Handled) { t.add("Handled", e) }

// Retried implements event.WorkObserver.
func (t Tape) Retried(e event.Retried) { t.add("Retried", e) }

// Parked implements event.WorkObserver.
func (t Tape) Parked(e event.Parked) { t.add("Parked", e) }

// Risked implements event.WorkObserver.
func (t Tape) Risked(seq int64, at time.Duration) { t.add("Risked", seq, at) }

// Released implements event.WorkObserver.
func (t Tape) Released(e event.Released) { t.add("Released", e) }

// Acked implements event.WorkObserver.
func (t Tape) Acked(n int, at time.Duration) { t.add("Acked", n, at) }

// Republished implements event.WorkObserver.
func (t Tape) Republished(o broker.Outcome, at time.Duration) { t.add("Republished", o, at) }

// ConnChanged implements event.LinkObserver.
func (t Tape) ConnChanged(e event.ConnState) { t.add("Linked", e) }

// Unconfirmed implements event.LinkObserver.
func (t Tape) Unconfirmed(role string, o broker.Outcome, why string) {
	t.add("Unconfirmed", role, o, why)
}

// Reconnected implements event.LinkObserver.
func (t Tape) Reconnected(role string, at time.Duration) { t.add("Reconnected", role, at) }

// ConsumerCancelled implements event.LinkObserver.
func (t Tape) ConsumerCancelled(at time.Duration) { t.add("ConsumerCancelled", at) }

// Blocked implements event.LinkObserver.
func (t Tape) Blocked(role string, on bool, at time.Duration) { t.add("Blocked", role, on, at) }

// BreakerChanged implements event.BreakerObserver.
func (t Tape) BreakerChanged(state string, at time.Duration) { t.add("BreakerChanged", state, at) }
