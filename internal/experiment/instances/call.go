package instances

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/open"
	"spillway/internal/profile"
)

// Options are those of an instance that joins a run.
type Options struct {
	Lead       string // host:port
	Role, Name string
	Token      string
	Build      string
	Patience   time.Duration // until the lead is there
	AllowHosts []string      // that the lead may have the workers call
	// Reach returns how this machine reaches the servers of a profile. Its error ends the instance.
	Reach func(*profile.Profile) (Servers, error)
	Say   func(format string, args ...any)

	dial     func(ctx context.Context, network, address string) (net.Conn, error) // nil is the usual way
	newShare func(ctx context.Context, i *instance, s *start) (share, error)      // nil is that of the role
}

// Servers is where an instance finds what the run works on.
type Servers struct {
	Broker   open.Address
	Postgres string // URI
}

// Errors of Join.
var (
	ErrNoLead  = errors.New("there is no lead")
	ErrRefused = errors.New("the lead has refused this instance")
	ErrLost    = errors.New("the lead is gone")
)

// errAgain ends a run after which the lead has another.
var errAgain = errors.New("another run follows")

// Join calls the lead, does a share of each of its runs, and returns when the last is over.
func Join(ctx context.Context, o Options) error {
	for {
		if err := joinRun(ctx, o); !errors.Is(err, errAgain) {
			return err
		}
		o.Patience = silence // the lead listens already
	}
}

func joinRun(ctx context.Context, o Options) error {
	settings, err := secure(o.Token)
	if err != nil {
		return err
	}
	k, err := o.call(ctx, settings)
	if err != nil {
		return err
	}
	defer k.close()
	h := hello{Name: o.Name, Role: o.Role, Build: o.Build, Clock: true}
	own, err := o.callOnce(ctx, settings) // the lead is there, and answers at once
	if err == nil {
		defer own.close()
		err = own.send(h)
	}
	var c *clock
	if err == nil {
		c, err = newClock(own)
	}
	if err != nil {
		return fmt.Errorf("%w: compare clocks: %w", ErrLost, err)
	}
	h.Clock = false
	if err := k.send(h); err != nil {
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	o.Say("joined %s as %s, to %s", o.Lead, o.Name, o.Role)
	return newInstance(o, k, c).serve(ctx)
}

// call tries until the lead is there.
func (o *Options) call(ctx context.Context, settings *tls.Config) (*link, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.Patience, ErrNoLead)
	defer cancel()
	for tries := 0; ; tries++ {
		k, err := o.callOnce(ctx, settings)
		if err == nil || errors.Is(err, errOtherToken) {
			return k, err
		}
		if tries == 0 {
			o.Say("no lead at %s yet: %v", o.Lead, err)
		}
		if broker.Wait(ctx, broker.Reconnect.Delay(tries, rand.Float64())) {
			continue
		}
		if cause := context.Cause(ctx); !errors.Is(cause, ErrNoLead) {
			return nil, cause
		}
		return nil, fmt.Errorf("%w at %s within %v (%w); give the address at which `spillway run --listen` waits", ErrNoLead, o.Lead, o.Patience, err)
	}
}

func (o *Options) callOnce(ctx context.Context, settings *tls.Config) (*link, error) {
	dial := o.dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: silence}).DialContext
	}
	c, err := dial(ctx, "tcp", o.Lead)
	if err != nil {
		return nil, err
	}
	return handshake(c, settings, tls.Client)
}
