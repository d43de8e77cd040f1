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
	"spillway/internal/broker/drivers"
	"spillway/internal/profile"
)

// Options configures an instance that joins a run.
type Options struct {
	Lead       string // host:port
	Role, Name string
	Token      string
	Build      string
	Timeout    time.Duration // how long to wait for the lead
	AllowHosts []string      // hosts that the lead may direct the workers to call
	// ServersFor returns this machine's addresses for the servers of a profile. If it fails, the
	// instance exits.
	ServersFor func(*profile.Profile) (Servers, error)
	Logf       func(format string, args ...any)

	dial     func(ctx context.Context, network, address string) (net.Conn, error) // nil uses a net.Dialer
	newShare func(ctx context.Context, i *instance, s *start) (share, error)      // nil selects by role
}

// Servers holds an instance's addresses for the run's servers.
type Servers struct {
	Broker   drivers.Address
	Postgres string // URI
}

// Errors returned by Join.
var (
	ErrNoLead  = errors.New("no lead found")
	ErrRefused = errors.New("the lead rejected this instance")
	ErrLost    = errors.New("lost the connection to the lead")
)

// errNextRun signals that the lead has another run for this instance to join.
var errNextRun = errors.New("another run follows")

// Join connects to the lead, does its share of each run, and returns when the last run has ended.
func Join(ctx context.Context, o Options) error {
	for {
		if err := joinRun(ctx, o); !errors.Is(err, errNextRun) {
			return err
		}
		o.Timeout = readTimeout // a short wait is enough: the next run's lead is already listening
	}
}

func joinRun(ctx context.Context, o Options) error {
	tlsCfg, err := tlsConfig(o.Token)
	if err != nil {
		return err
	}

	mainLink, err := o.connect(ctx, tlsCfg)
	if err != nil {
		return err
	}
	defer mainLink.close()

	h := hello{Name: o.Name, Role: o.Role, Build: o.Build, Clock: true}
	clockLink, err := o.connectOnce(ctx, tlsCfg) // the lead is up, so no retry is needed
	if err == nil {
		defer clockLink.close()
		err = clockLink.send(h)
	}

	var c *clock
	if err == nil {
		c, err = newClock(clockLink)
	}

	if err != nil {
		return fmt.Errorf("%w: compare clocks: %w", ErrLost, err)
	}

	h.Clock = false
	if err := mainLink.send(h); err != nil {
		return fmt.Errorf("%w: %w", ErrLost, err)
	}

	o.Logf("joined %s as %s, in the role %s", o.Lead, o.Name, o.Role)
	return newInstance(o, mainLink, c).serve(ctx)
}

// connect dials the lead with backoff, for up to Timeout.
func (o *Options) connect(ctx context.Context, tlsCfg *tls.Config) (*link, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.Timeout, ErrNoLead)
	defer cancel()

	for tries := 0; ; tries++ {
		k, err := o.connectOnce(ctx, tlsCfg)
		if err == nil || errors.Is(err, errOtherToken) {
			return k, err
		}

		if tries == 0 {
			o.Logf("no lead at %s yet: %v", o.Lead, err)
		}

		if broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64())) {
			continue
		}
		if cause := context.Cause(ctx); !errors.Is(cause, ErrNoLead) {
			return nil, cause
		}
		return nil, fmt.Errorf("%w at %s within %v (%w); give the address on which `spillway run --listen` listens", ErrNoLead, o.Lead, o.Timeout, err)
	}
}

func (o *Options) connectOnce(ctx context.Context, tlsCfg *tls.Config) (*link, error) {
	dial := o.dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: readTimeout}).DialContext
	}
	c, err := dial(ctx, "tcp", o.Lead)
	if err != nil {
		return nil, err
	}
	return handshake(c, tlsCfg, tls.Client)
}
