package injector

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"spillway/internal/fault"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
)

// lostAcks is a fault that drops acks of the user's service, and closes the connection that each
// was sent on. To the broker, that is a crash between commit and ack.
type lostAcks struct {
	fault.Repeated
	tap          *wiretap.Proxy
	afterRetry   bool
	dropped      atomic.Int64
	manual, auto atomic.Bool // whether deliveries needed an ack
}

func (r *Runner) lostAck(f profile.Fault) fault.Fault {
	l := &lostAcks{tap: r.Tap, afterRetry: f.Point == profile.PointAfterRetry}
	l.Repeated = fault.Repeated{Name: f.Kind, Times: f.Times, For: f.For, Ping: r.service.Ready, Do: l.drop, Counters: l.counts}
	if r.Tap == nil {
		l.Unavailable = "the service is not observed on the wire; that needs service.command, AMQP without TLS, and service.observe auto or wire"
	}
	r.watchers = append(r.watchers, l)
	return l
}

// Observe implements wiretap.Observer.
func (l *lostAcks) Observe(e *wiretap.Event) {
	switch {
	case e.Kind != wiretap.Delivered || e.Seq < 0:
	case e.AutoAck:
		l.auto.Store(true)
	default:
		l.manual.Store(true)
	}
}

var errNoAcks = errors.New("no ack can be dropped")

func (l *lostAcks) drop(ctx context.Context) (bool, error) {
	if l.tap.Incomplete() != "" || (l.auto.Load() && !l.manual.Load()) { // waiting would only delay the next fault
		return false, errNoAcks
	}
	ok, err := l.tap.DropAck(ctx, l.afterRetry)
	if ok {
		l.dropped.Add(1)
	}
	return ok, err
}

func (l *lostAcks) counts() []fault.Evidence {
	return []fault.Evidence{{Name: profile.CounterAcksDropped, Value: float64(l.dropped.Load())}}
}

// Heal implements fault.Fault. If the fault failed because it saw no ack at all, a longer window
// rarely helps, so Heal puts the likely cause at the front of the error.
func (l *lostAcks) Heal(ctx context.Context) error {
	err := l.Repeated.Heal(ctx)
	switch {
	case err == nil || l.dropped.Load() > 0:
		return err
	case l.tap.Incomplete() != "":
		return fmt.Errorf("no ack was seen, since %s: %w", l.tap.Incomplete(), err)
	case l.afterRetry:
		return fmt.Errorf("the service acked no message after publishing a retry; add a fault that makes it retry in this window: %w", err)
	default:
		return fmt.Errorf("the service acked no message; with auto-ack there is no ack to lose: %w", err)
	}
}
