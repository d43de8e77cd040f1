package fault

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/broker"
)

// HeldFault is a fault that lasts until it is released, such as a stopped server, held connections,
// a lock, a missing binding or a slow network. Its target is pinged before the fault and after it,
// until a ping succeeds.
type HeldFault struct {
	Name string
	// Unavailable is the reason why the fault is not supported, phrased to follow "is not available
	// here: "; "" if it is supported.
	Unavailable string
	Server      string    // the server that the fault disrupts, or ""; see Entry.Server
	NotBefore   time.Time // earliest time of injection; zero for none
	// Hold starts the fault and returns a function that ends it. After an error, nothing is held.
	Hold func(ctx context.Context) (release func(ctx context.Context) error, err error)
	// Ping checks the target once; nil if there is nothing to check.
	Ping func(ctx context.Context) error
	// Counters returns the counters that show the effect of the fault.
	Counters func() []Evidence
	// HasHit is for Entry.HasHit; nil if the fault cannot miss.
	HasHit func(ctx context.Context) bool
	// IsSpent is for Entry.IsSpent. Unmet names the paths of a service that the fault has not met. Both may be nil.
	IsSpent func(ctx context.Context) bool
	Unmet   func() []string

	release func(ctx context.Context) error // nil while nothing is held
}

// Kind implements Fault.
func (h *HeldFault) Kind() string { return h.Name }

// Available implements Fault.
func (h *HeldFault) Available() error { return Unavailable(h.Unavailable) }

// Unavailable returns an error that wraps ErrUnavailable with the given reason, or nil if the
// reason is empty.
func Unavailable(reason string) error {
	if reason == "" {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrUnavailable, reason)
}

// Inject implements Fault. It waits for NotBefore and for a healthy target, and then calls Hold.
func (h *HeldFault) Inject(ctx context.Context) error {
	if !broker.Wait(ctx, time.Until(h.NotBefore)) {
		return context.Cause(ctx)
	}
	if err := awaitHealthyBefore(ctx, h.Name, h.Ping); err != nil {
		return err
	}
	var err error
	h.release, err = h.Hold(ctx)
	return err
}

// Heal implements Fault.
func (h *HeldFault) Heal(ctx context.Context) error {
	if h.release != nil {
		if err := h.release(ctx); err != nil {
			return err
		}
		h.release = nil
	}
	return awaitHealthy(ctx, h.Ping)
}

// Evidence implements Fault.
func (h *HeldFault) Evidence() []Evidence { return h.Counters() }

const (
	// pingInterval is short because recovery is measured in tenths of a second.
	pingInterval = 50 * time.Millisecond
	// pingTimeout bounds one ping. A server that was just stopped or frozen may never respond.
	pingTimeout = 5 * time.Second
	// settleTimeout bounds the wait for a healthy target before a fault. An earlier fault can still
	// affect it: a queue was missing a member 2 s after its cluster had recovered (RabbitMQ 4.3.6,
	// three nodes).
	settleTimeout = 15 * time.Second
)

// awaitHealthyBefore waits until the target of a fault is healthy. A fault on an unhealthy target would
// prove nothing.
func awaitHealthyBefore(ctx context.Context, kind string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if err := awaitHealthy(ctx, check); err != nil {
		return fmt.Errorf("the target was unhealthy before %s: %w", kind, err)
	}
	return nil
}

// awaitHealthy pings until it succeeds. If ctx is done first, it returns the last ping's error. A
// nil check always succeeds.
func awaitHealthy(ctx context.Context, check func(context.Context) error) error {
	if check == nil {
		return nil
	}
	var reason error
	for {
		err := ping(ctx, check)
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil { // a cancelled ping says nothing about the server
			reason = err
		}
		if !broker.Wait(ctx, pingInterval) {
			return reason
		}
	}
}

func ping(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	return check(ctx)
}

// WatchEffect sets HasHit to whether the evidence shows an effect since the injection.
func (h *HeldFault) WatchEffect() {
	var before []Evidence
	hold := h.Hold
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		before = h.Evidence()
		return hold(ctx)
	}
	h.HasHit = func(context.Context) bool { return Window{Evidence: evidenceDelta(before, h.Evidence())}.HadEffect() }
}
