// Package brokertest holds every driver to what the two ports promise, on a real broker.
//
// Promises that ask for the same topology share one: they are tested in turn, and each leaves the work queue and parking empty. Other topologies have
// theirs tested meanwhile. What a broker cannot have stands in columns.go with the reason. It is tried all the same and has to fail, so that no
// reason outlives its cause.
package brokertest

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// Subject is a driver under test. The test binary is also the keeper of a server that the tests break, so the TestMain of its package begins
// as cmd/spillway does, with stack.IsChild.
type Subject struct {
	Broker  string // its column in the table
	Service string // what a stack calls its server; "" skips the stages that start and break one
	// Open checks what it is given, and dials nothing.
	Open func(t testing.TB, o Options) admin.Broker
	// Spoil lets a plan fail when most of it is made.
	Spoil func(p *topology.Plan)
	// Lease is how long a consumer has its deliveries after it has fallen silent, where tests wait for that and the broker is told how long; 0 where its
	// connection decides.
	Lease time.Duration
	// Flush has a server write down what was declared, where a kill soon after would undo that; nil where it would not.
	Flush func(ctx context.Context, server stack.Control) error
}

// Options say which server Open is to reach, and how.
type Options struct {
	Server   *stack.Addresses // nil is the one that all tests share
	Password string           // in place of the right one; "" keeps that
	Lease    time.Duration    // see Subject
	// Dial makes the sockets that messages go through; nil is the usual way.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	// Patience bounds every promise: nothing takes that long unless it hangs.
	Patience = 5 * time.Minute
	// shortPatience is for one that is not to be kept.
	shortPatience = 20 * time.Second
)

// Run tests all promises.
func Run(t *testing.T, s Subject) {
	t.Helper()
	c := columnOf(t, s.Broker)
	for _, one := range stages {
		if one.breaks && s.Service == "" {
			continue
		}
		t.Run(one.name, func(t *testing.T) {
			t.Parallel()
			r := s.provision(t, one, &c)
			if r == nil {
				return
			}
			for i, p := range one.promises {
				if t.Failed() {
					t.Logf("%d more were not tried, since the queues may not be empty", len(one.promises)-i)
					return
				}
				t.Run(p.text, func(t *testing.T) {
					if i < len(one.promises)-1 {
						t.Cleanup(func() { r.empty(t) }) // when its consumers have gone
					}
					if why := c.cannot[p.text]; why != "" {
						r.excuse(t, p, why)
						return
					}
					p.test(t, r.within(t, Patience))
				})
			}
		})
	}
}

// excuse fails when a promise is kept that has a reason not to be.
func (r *run) excuse(t *testing.T, p promise, why string) {
	short := r.within(t, shortPatience)
	said := complaint(t, func(t testing.TB) { p.test(t, short) })
	if said == "" {
		t.Errorf("it is kept: take this reason out of columns.go: %s", why)
	}
	t.Logf("not kept, since %s: %s", why, said)
}

// run is a topology that is ready for messages, and what it takes to test it.
type run struct {
	admin.Site
	subject *Subject
	broker  admin.Broker
	plan    *topology.Plan
	id      string
	server  *stack.Stack // that may be broken; nil for the one that all share
	hosts   *dialled
	next    *atomic.Int64 // the next message's sequence, so that each is told from all others

	// Of one test.
	ctx       context.Context
	heartbeat time.Duration // of its connections; 0 is the usual one
}

// within returns the run for one test.
func (r *run) within(t *testing.T, d time.Duration) *run {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	one := *r
	one.ctx = ctx
	return &one
}

// provision makes the topology of a stage, which ends with the test. It returns nil for one that the broker refuses, where each of its promises has a
// reason not to be kept.
func (s *Subject) provision(t *testing.T, one stage, c *column) *run {
	r := &run{subject: s, id: "ports-" + strings.ToLower(rand.Text()), hosts: &dialled{}, next: &atomic.Int64{}}
	o := Options{Dial: r.hosts.dial, Lease: 2 * Patience}
	if one.silent {
		o.Lease = s.Lease
	}
	if one.breaks {
		r.server = s.start(t)
		at := r.server.Addresses()
		o.Server = &at
	}
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	r.broker = s.Open(t, o)
	t.Cleanup(r.broker.Close)
	_, version, err := r.broker.About(ctx)
	must.Do(t, err)
	r.plan, err = r.broker.Plan(version, one.settings(c.strategy))
	if errors.Is(err, errors.ErrUnsupported) && one.excused(c.cannot) {
		t.Logf("not kept, as the table says: %v", err)
		return nil
	}
	must.Do(t, err)
	r.Site = must.Get(r.broker.Provision(ctx, r.id, r.plan))(t)
	t.Cleanup(func() {
		if r.server != nil { // it goes with all that it has
			r.Close()
			return
		}
		removing, cancel := context.WithTimeout(context.WithoutCancel(ctx), Patience)
		defer cancel()
		if err := r.Remove(removing); err != nil {
			t.Errorf("remove: %v", err)
		}
	})
	return r
}

// start returns a server that may be broken, and ends with the test.
func (s *Subject) start(t *testing.T) *stack.Stack {
	if testing.Short() {
		t.Skipf("starts and restarts its own %s: run make test-all", s.Broker)
	}
	server := must.Get(stack.Start(t.Context(), stack.Options{Services: []string{s.Service}, Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		_ = server.Signal(ctx, s.Service, syscall.SIGKILL) // an orderly end takes seconds, and nobody needs one
		if err := server.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return server
}

// empty takes out what lies in the work queues and in parking.
func (r *run) empty(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), Patience)
	defer cancel()
	one := *r
	one.ctx = ctx
	for _, queue := range append(r.plan.WorkQueues(), r.plan.Parking) {
		depth, err := r.Depth(ctx, queue)
		if err == nil && depth.Ready > 0 {
			err = one.takeOut(queue, depth.Ready)
		}
		if err != nil {
			t.Errorf("empty queue %s: %v", queue, err)
		}
	}
}

// takeOut acks n messages at once: RabbitMQ has forgotten the last of 300 single acks when their connection closed behind them (ran, 4.3.6).
func (r *run) takeOut(queue string, n int) error {
	c, err := r.open(queue, n)
	if err != nil {
		return err
	}
	var last *broker.Delivery
	for range n {
		if last = c.next(); last == nil {
			return errors.Join(errMissing, c.Close(r.ctx))
		}
	}
	return errors.Join(c.Ack(last.Tag, true), c.Close(r.ctx))
}

var errMissing = errors.New("fewer messages came than were ready")
