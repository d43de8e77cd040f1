package monitor

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/validate"
)

func TestSignals_countOverlappingBlocksOnce(t *testing.T) {
	t.Parallel()
	s := newSignals(noMessages, noMessages)
	s.Blocked("producer", true, 1*time.Second)
	s.Blocked("producer", true, 2*time.Second)
	s.Blocked("republisher", true, 3*time.Second)
	s.Blocked("producer", false, 4*time.Second)
	s.Blocked("republisher", false, 5*time.Second)
	if got := s.BlockedFor(6 * time.Second); got != 5*time.Second {
		t.Errorf("blocked for %v so far, want 5s: one producer still is", got)
	}
	s.Blocked("producer", false, 7*time.Second)
	if got := s.BlockedFor(9 * time.Second); got != 6*time.Second {
		t.Errorf("blocked for %v, want 6s", got)
	}
}

func noMessages() int64 { return 0 }

func TestSignals_countMessagesDueWhileBlocked(t *testing.T) {
	t.Parallel()
	offered := int64(100)
	s := newSignals(func() int64 { return offered }, noMessages)
	s.Blocked("producer", true, 1*time.Second)
	offered += 30
	s.Blocked("producer", false, 2*time.Second)
	offered += 500
	s.Blocked("producer", true, 9*time.Second)
	offered += 4
	if got := s.dueWhileBlocked(); got != 34 {
		t.Errorf("%d messages were due while blocked, want 34", got)
	}
}

func TestSignals_breakerOpenIncludesHalfOpen(t *testing.T) {
	t.Parallel()
	s := newSignals(noMessages, noMessages)
	for i, state := range []string{"open", "half-open", "open", "half-open", "closed"} {
		s.BreakerChanged(state, time.Duration(i+1)*time.Second)
	}
	if got := s.breakerOpenFor(time.Minute); got != 4*time.Second || s.breakerOpens.Load() != 2 || s.breakerNow() != "closed" {
		t.Errorf("open for %v, %d times, now %s; want 4s, 2, closed", got, s.breakerOpens.Load(), s.breakerNow())
	}
}

func TestAwaitConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		troubles, began := newLinkErrors(), time.Now()
		go func() {
			time.Sleep(time.Second)
			troubles.ConnChanged(event.ConnStateOf("worker", "w0", 0, nil))
			troubles.ConnChanged(event.ConnStateOf("worker", "w0", 0, errors.New("closed"))) // not a new client
			time.Sleep(time.Second)
			troubles.ConnChanged(event.ConnStateOf("worker", "w1", 0, errors.New("refused")))
		}()
		if n, after := troubles.AwaitConnections(t.Context(), 2), time.Since(began); n != 2 || after != 2*time.Second {
			t.Errorf("%d after %v, want 2 after 2s", n, after)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if n := troubles.AwaitConnections(ctx, 3); n != 2 || ctx.Err() == nil {
			t.Errorf("%d of 3 (%v), want 2 when the time is over", n, ctx.Err())
		}
	})
}

func TestLinkErrors_reportBrokerError(t *testing.T) {
	t.Parallel()
	limit := errors.New("connection limit (5) is reached")
	troubles := newLinkErrors()
	tell := func(role, name string, at time.Duration, why error) {
		troubles.ConnChanged(event.ConnStateOf(role, name, at, why))
	}
	tell("producer", "p", 0, nil)
	tell("worker", "w0", 0, nil)
	tell("worker", "w1", 0, limit)
	tell("worker", "w1", time.Second, limit)
	tell("worker", "w2", 0, limit)
	tell("worker", "w2", time.Second, nil) // late, but connected
	tell("worker", "w3", time.Second, nil)
	tell("worker", "w3", 2*time.Second, errors.New("closed"))
	tell("worker", "w3", 9*time.Second, limit)
	tell("worker", "w5", 0, nil)
	tell("worker", "w5", 16*time.Second, errors.New("closed"))
	tell("worker", "w5", 30*time.Second, limit) // in the drain
	tell("worker", "w4", 9*time.Second, nil)
	tell("worker", "w4", 10*time.Second, errors.New("closed")) // too short an outage to report
	troubles.Unconfirmed("producer", broker.Returned, "NO_ROUTE")
	troubles.Unconfirmed("producer", broker.Nacked, "full")

	f := &validate.Findings{}
	const loadEnd = 20 * time.Second
	troubles.findDisconnected(loadEnd, f.Invalid)
	troubles.warnFailures(f, loadEnd, &result.Messages{Returned: 7})
	var got []string
	for _, f := range f.All() {
		got = append(got, string(f.Severity)+" "+f.Code+": "+f.Message())
	}
	want := []string{
		"error never-connected: 1 of 6 workers never consumed: connection limit (5) is reached",
		"error not-reconnected: 1 of 6 workers lost their connection and did not reconnect: connection limit (5) is reached",
		"warning not-reconnected: 1 of 6 workers lost their connection and did not reconnect: connection limit (5) is reached",
		"warning publishes-failed: 7 messages ended as returned; first error: NO_ROUTE",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found\n%q\nwant\n%q", got, want)
	}
}

func TestWarnDrops(t *testing.T) {
	t.Parallel()
	troubles := newLinkErrors()
	refused := errors.New("409 Exceeded MaxRequestBatch of 100")
	for _, why := range []error{errors.New("not yet up"), nil, refused, errors.New("still down"), nil, errors.New("closed"), nil} {
		troubles.ConnChanged(event.ConnStateOf("worker", "w0", 0, why))
	}
	troubles.ConnChanged(event.ConnStateOf("producer", "p", 0, nil))
	f := &validate.Findings{}
	troubles.warnDrops(f)
	want := []result.Finding{{Severity: result.Warning, Code: "disconnected", What: "2 connection(s) of workers closed, although the profile has no fault: " +
		"409 Exceeded MaxRequestBatch of 100", Detail: "this can explain duplicates, delays and a backlog"}}
	if got := f.All(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
