package run

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
)

const (
	// connectTimeout bounds the wait for the initial connections. Every first attempt succeeds or
	// fails within this time. The run does not wait for a second attempt; the finding
	// never-connected reports a client that never succeeds.
	connectTimeout = 15 * time.Second
	// clockNotice is how long before the first message the clock is set. It leaves time to tell the
	// worker processes, which takes up to 3 ms.
	clockNotice = 10 * time.Millisecond
)

// startClock sets the run's clock once all clients have connected. The first messages then include
// no connection setup in their latency, and the schedule starts at the same offset in every run and
// every process.
func (r *run) startClock(ctx context.Context) {
	connecting, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()

	want := r.load.Connections() + r.consumers.Connections
	if r.backlog != nil { // the workers start later
		want -= r.consumers.Workers.Connections()
	}
	if have := r.monitor.AwaitConnections(connecting, want); have < want && ctx.Err() == nil {
		r.Logf("starting the load with %d of %d connections: the rest did not connect within %v", have, want, connectTimeout)
	}

	notice := clockNotice
	if r.leader != nil {
		notice = lifecycle.LeadTime // other machines need more notice; any more than this would make the clock start below 0
	}

	start := r.alignClock(ctx, lifecycle.LeadTime-notice)
	r.clock.Restart(start, start)
	r.consumers.Workers.SyncClocks(connecting)
}

// alignClock returns the start time for the run's clock, such that the clock then reads elapsed. If
// the service is observed on the wire, it first waits until that start falls on a whole second of
// the wall clock. The rows of the time series and the bins of a retry storm then match the seconds
// in the service's own log.
func (r *run) alignClock(ctx context.Context, elapsed time.Duration) time.Time {
	start := time.Now().Add(-elapsed)
	if r.startedSystem.Tap == nil || r.opts.Drill || r.opts.IsGatePair { // nobody lays their time series beside a log
		return start
	}

	wait := time.Second - time.Duration(start.Nanosecond())
	if !broker.Wait(ctx, wait) {
		return time.Now().Add(-elapsed)
	}
	if aligned := start.Add(wait); time.Since(aligned) < elapsed+clockNotice { // if the wait overran, an aligned start would make the first messages late
		return aligned
	}
	return time.Now().Add(-elapsed)
}
