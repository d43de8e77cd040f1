// Package brokertest is the conformance suite for drivers. It tests the interfaces of packages
// broker and admin against a real broker.
//
// Cases that need the same topology form a group. They run in order, and each leaves the work and
// parking queues empty. Groups run in parallel. columns.go lists the cases that a broker does not
// support, with the reason. Those still run and must fail, so that an obsolete entry is noticed.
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

// Subject is a driver under test. The test binary also acts as the supervisor
// of the servers that the suite disrupts, so its TestMain must start with child.IsSupervisor, as
// cmd/spillway does.
type Subject struct {
	Broker  string // the broker's name in columns.go
	Service string // the server's service name in a stack; "" skips the groups that disrupt a server
	// Open validates the options and does not connect.
	Open func(t testing.TB, o Options) admin.Broker
	// Invalidate changes a topology plan so that Provision fails after creating most of it.
	Invalidate func(p *topology.Plan)
	// Lease is how long an unresponsive consumer keeps its deliveries, in the cases that wait for
	// the broker to take them back. It is 0 if the broker has no such setting and waits for the
	// connection to end instead.
	Lease time.Duration
	// Flush makes the server write its queue and topic declarations to disk. It is nil if they
	// survive an immediate kill anyway.
	Flush func(ctx context.Context, server stack.Control) error
}

// Options select the server that Open connects to.
type Options struct {
	Server   *stack.Addresses // nil selects the shared server
	Password string           // overrides the correct password unless empty
	Lease    time.Duration    // see Subject
	// Dial opens the sockets that carry messages; nil dials directly.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	// Timeout limits every case. Only a hang takes that long.
	Timeout = 5 * time.Minute
	// expectedFailureTimeout limits a case that is expected to fail.
	expectedFailureTimeout = 20 * time.Second
)

// Run runs the conformance suite.
func Run(t *testing.T, s Subject) {
	t.Helper()
	s.runGroups(t, func(g caseGroup) bool { return !g.disrupts || s.Service != "" })
}

// RunServerFaults runs only the groups that disrupt a server, which Run leaves out for a subject
// without a Service.
func RunServerFaults(t *testing.T, s Subject) {
	t.Helper()
	s.runGroups(t, func(g caseGroup) bool { return g.disrupts })
}

func (s *Subject) runGroups(t *testing.T, wanted func(caseGroup) bool) {
	c := columnOf(t, s.Broker)
	for _, group := range groups {
		if !wanted(group) {
			continue
		}
		t.Run(group.name, func(t *testing.T) {
			t.Parallel()
			r := s.provision(t, group, &c)
			if r == nil {
				return
			}
			for i, tc := range group.cases {
				if t.Failed() {
					t.Logf("skipped %d more cases, since the queues may not be empty", len(group.cases)-i)
					return
				}
				t.Run(tc.name, func(t *testing.T) {
					if i < len(group.cases)-1 {
						t.Cleanup(func() { r.emptyQueues(t) }) // runs after the case's consumers close
					}
					if reason := c.unsupported[tc.name]; reason != "" {
						r.expectFailure(t, tc, reason)
						return
					}
					tc.test(t, r.withTimeout(t, Timeout))
				})
			}
		})
	}
}

// expectFailure runs a case that is listed as unsupported, and fails if it passes.
func (r *run) expectFailure(t *testing.T, tc testCase, reason string) {
	short := r.withTimeout(t, expectedFailureTimeout)
	failures := captureFailures(t, func(t testing.TB) { tc.test(t, short) })
	if failures == "" {
		t.Errorf("the case passes; remove this entry from columns.go: %s", reason)
	}
	t.Logf("expected failure (%s): %s", reason, failures)
}

// run is a provisioned topology and the state needed to test it.
type run struct {
	admin.Namespace
	subject *Subject
	broker  admin.Broker
	plan    *topology.Plan
	id      string
	server  *stack.Stack // private server that may be disrupted; nil for the shared one
	dialer  *recordingDialer
	lastSeq *atomic.Int64 // source of unique sequence numbers

	// Set per case.
	ctx       context.Context
	heartbeat time.Duration // 0 selects the driver's default
}

// withTimeout returns a copy of the run for one case.
func (r *run) withTimeout(t *testing.T, d time.Duration) *run {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	clone := *r
	clone.ctx = ctx
	return &clone
}

// provision creates the topology of a group and removes it when the test ends. It returns nil if
// the broker rejects the topology and all of the group's cases are listed as unsupported.
func (s *Subject) provision(t *testing.T, group caseGroup, c *column) *run {
	r := &run{subject: s, id: "ports-" + strings.ToLower(rand.Text()), dialer: &recordingDialer{}, lastSeq: &atomic.Int64{}}
	o := Options{Dial: r.dialer.dial, Lease: 2 * Timeout}
	if group.shortLease {
		o.Lease = s.Lease
	}
	if group.disrupts {
		r.server = s.startServer(t)
		addresses := r.server.Addresses()
		o.Server = &addresses
	}
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	r.broker = s.Open(t, o)
	t.Cleanup(r.broker.Close)
	_, version, err := r.broker.ServerInfo(ctx)
	must.Do(t, err)
	r.plan, err = r.broker.Plan(version, group.settings(c.strategy))
	if errors.Is(err, errors.ErrUnsupported) && group.allUnsupported(c.unsupported) {
		t.Logf("unsupported, as listed in columns.go: %v", err)
		return nil
	}
	must.Do(t, err)
	r.Namespace = must.Get(r.broker.Provision(ctx, r.id, r.plan))(t)
	t.Cleanup(func() {
		if r.server != nil { // the server is deleted with its data
			r.Close()
			return
		}
		removeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
		defer cancel()
		if err := r.Remove(removeCtx); err != nil {
			t.Errorf("remove: %v", err)
		}
	})
	return r
}

// startServer starts a private server, which is killed when the test ends.
func (s *Subject) startServer(t *testing.T) *stack.Stack {
	server := must.Get(stack.Start(t.Context(), stack.Options{Services: []string{s.Service}, Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		_ = server.Signal(ctx, s.Service, syscall.SIGKILL) // a graceful shutdown takes seconds
		if err := server.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return server
}

// emptyQueues drains the work queues and the parking queue.
func (r *run) emptyQueues(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), Timeout)
	defer cancel()
	clone := *r
	clone.ctx = ctx
	for _, queue := range append(r.plan.WorkQueues(), r.plan.Parking) {
		depth, err := r.Depth(ctx, queue)
		if err == nil && depth.Ready > 0 {
			err = clone.drain(queue, depth.Ready)
		}
		if err != nil {
			t.Errorf("empty queue %s: %v", queue, err)
		}
	}
}

// drain consumes n messages and acks them all with a single ack. RabbitMQ 4.3.6 was seen to lose
// the last of 300 separate acks when the connection closed right after them.
func (r *run) drain(queue string, n int) error {
	c, err := r.openConsumer(queue, n)
	if err != nil {
		return err
	}
	var last *broker.Delivery
	for range n {
		last = c.next()
		if last == nil {
			return errors.Join(errMissing, c.Close(r.ctx))
		}
	}
	return errors.Join(c.Ack(last.Tag, true), c.Close(r.ctx))
}

var errMissing = errors.New("fewer messages were delivered than were ready")
