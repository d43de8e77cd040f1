package injector

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/observe/wiretap"
	"spillway/internal/stack"
)

// This file makes a stopped server refuse the connections of a user's service, also behind the run's proxies.

// Front is a proxy at which the user's service connects to a server.
type Front struct {
	Proxy   *wiretap.Proxy
	Service string // the stack's name for the server; of a cluster, the service is given the first node
	Address string // the server's own host:port, behind all proxies
}

// listenPoll is how long a front may still refuse connections once its server accepts them.
const listenPoll = 10 * time.Millisecond

// disrupt applies a disruption to a server, or to a node of a cluster. The fronts of one that stops refuse
// connections from before the stop, because a client reconnects as soon as it is disconnected.
func (r *Runner) disrupt(ctx context.Context, control stack.Control, service string, d stack.Disruption) (func(context.Context) error, error) {
	var fronts []Front
	for _, f := range r.Fronts {
		if f.Service == service && (d == stack.Stopped || d == stack.Killed) {
			fronts = append(fronts, f)
		}
	}
	return refuseDuring(fronts, func() (stack.Release, error) { return control.Hold(ctx, service, d) })
}

// refuseDuring makes fronts refuse connections, and calls stop. It returns a function that starts the server again.
func refuseDuring(fronts []Front, stop func() (stack.Release, error)) (func(context.Context) error, error) {
	for _, f := range fronts {
		if err := f.Proxy.Refuse(); err != nil {
			return nil, errors.Join(err, resume(fronts))
		}
	}
	start, err := stop()
	if err != nil {
		return nil, errors.Join(err, resume(fronts))
	}
	return func(ctx context.Context) error {
		starting, cancel := context.WithCancel(ctx)
		var polls sync.WaitGroup
		for _, f := range fronts {
			polls.Go(func() { f.resumeWithServer(starting) })
		}
		err := start(ctx)
		cancel()
		polls.Wait()
		return errors.Join(err, resume(fronts))
	}, nil
}

// resumeWithServer ends the refusal once the server accepts connections, which may be well before it is ready.
func (f Front) resumeWithServer(ctx context.Context) {
	var dialer net.Dialer
	for broker.Wait(ctx, listenPoll) {
		if conn, err := dialer.DialContext(ctx, "tcp", f.Address); err == nil {
			_ = conn.Close()
			_ = f.Proxy.Resume() // resume tries again, and reports the error
			return
		}
	}
}

func resume(fronts []Front) (err error) {
	for _, f := range fronts {
		err = errors.Join(err, f.Proxy.Resume())
	}
	return err
}
