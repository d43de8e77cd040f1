package instances

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/testutil/must"
)

// testSeries is a series with one instance, which dials the latest lead's port.
type testSeries struct {
	Series
	t     *testing.T
	port  atomic.Pointer[pipeListener]
	ended <-chan error
}

// newTestSeries returns a series after its first run.
func newTestSeries(t *testing.T) *testSeries {
	t.Helper()
	s := &testSeries{t: t}
	first := s.next()
	s.ended = first.join(t.Context(), RoleWork, "work", func(o *Options) {
		o.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return s.port.Load().dial(ctx, network, address)
		}
	})
	must.Do(t, first.AwaitMembers(t.Context(), first.task))
	first.Close()
	return s
}

func (s *testSeries) next() *testLead {
	x := newTestLead(s.t, 0, 1)
	x.cfg.Series = &s.Series
	s.port.Store(x.port)
	return x
}

func TestSeries_reusesInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestSeries(t)
		for range 2 {
			time.Sleep(time.Hour) // far beyond the join timeout
			x := s.next()
			must.Do(t, x.AwaitMembers(t.Context(), x.task))
			x.Close()
		}
		s.Close()
		must.Do(t, <-s.ended)
	})
}

// The run is cancelled before the instance has connected to its lead.
func TestSeries_interruptWhileInstancesRejoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestSeries(t)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		x := s.next()
		if err := x.AwaitMembers(ctx, x.task); !errors.Is(err, context.Canceled) {
			t.Errorf("Gather = %v, want context.Canceled", err)
		}
		x.Close()
		s.Close()
		must.Do(t, <-s.ended)
	})
}

func TestSeries_idleInstanceNoticesKilledLead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestSeries(t)
		s.idle[0].link.abort()
		if err := <-s.ended; !errors.Is(err, ErrLost) {
			t.Errorf("Join = %v, want ErrLost", err)
		}
	})
}
