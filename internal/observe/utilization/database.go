package utilization

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/postgres"
	"spillway/internal/result"
)

// databaseSamples sums the samples of pg_stat_activity.
type databaseSamples struct {
	n              int                   // successful samples
	sessions       map[postgres.Wait]int // busy sessions by wait event, summed over the samples
	busy           []int                 // busy[k] is the number of samples with k busy sessions
	connections    int                   // the most sessions in a sample
	err            error                 // first error
	hidden         bool                  // a sample could not see what sessions were doing, so all samples are unreliable
	roundTripCount int
	roundTrips     []time.Duration // reservoir sample of the round-trip times
}

// maxRoundTrips bounds the memory of a long run.
const maxRoundTrips = 1024

// errorPause is the pause after a failed sample, so that a server that rejects the query does not
// log ten errors a second.
const errorPause = time.Second

func (m *Meter) watchDatabase(ctx context.Context) {
	m.sampleEvery(ctx, databaseInterval, func(sampleCtx context.Context) {
		a, err := m.cfg.Database.Sample(sampleCtx)
		if ctx.Err() != nil {
			return
		}
		m.database.add(a, err)
		if err != nil {
			broker.Wait(ctx, errorPause)
		}
	})
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	m.cfg.Database.Close(closing)
}

func (d *databaseSamples) add(a postgres.Activity, err error) {
	if a.RoundTrip > 0 {
		d.roundTripCount++
		if d.roundTripCount <= maxRoundTrips {
			d.roundTrips = append(d.roundTrips, a.RoundTrip)
		} else if i := rand.N(d.roundTripCount); i < maxRoundTrips {
			d.roundTrips[i] = a.RoundTrip
		}
	}
	switch {
	case errors.Is(err, postgres.ErrActivityHidden), errors.Is(err, postgres.ErrActivityDisabled):
		d.err = err
		d.hidden = true
	case err != nil:
		d.err = cmp.Or(d.err, err)
	default:
		d.n++
		d.connections = max(d.connections, a.Sessions)
		if d.sessions == nil {
			d.sessions = map[postgres.Wait]int{}
		}
		for _, w := range a.Waits {
			d.sessions[w]++
		}
		for len(d.busy) <= len(a.Waits) {
			d.busy = append(d.busy, 0)
		}
		d.busy[len(a.Waits)]++
	}
}

// peak returns the 95th percentile of the number of busy sessions, and the share of the samples with at least that
// many. Both are 0 if the percentile is. The maximum is not used, because a single job with its own connection would
// raise it.
func (d *databaseSamples) peak() (sessions int, share float64) {
	const outliers = 0.05
	for sessions = len(d.busy) - 1; sessions > 0; sessions-- {
		share += float64(d.busy[sessions]) / float64(d.n)
		if share > outliers {
			return sessions, share
		}
	}
	return 0, 0
}

func (d *databaseSamples) report(u *result.Utilization) {
	if n := len(d.roundTrips); n > 0 {
		slices.Sort(d.roundTrips)
		u.DatabaseRoundTripSeconds = result.Seconds(d.roundTrips[n/2])
	}
	if d.n == 0 || d.hidden {
		why := "no sample was completed during the measured load"
		if d.err != nil {
			why = d.err.Error()
		}
		u.Unknown = append(u.Unknown, "PostgreSQL's wait events are unknown: "+why+".")
		return
	}
	peak, share := d.peak()
	// The wire shows only a lower bound of the deliveries in progress. Each busy session has a handler, so the peak can
	// raise that bound, up to the number of unacked deliveries.
	if u.InProgressMean != nil {
		u.InProgressMean = new(max(*u.InProgressMean, min(float64(peak), *u.UnackedMean)))
	}
	u.DatabaseConnections = result.Number(float64(d.connections))
	u.DatabaseWaits = []result.DatabaseWait{}
	u.SessionsAtPeak = &share
	for w, sessions := range d.sessions {
		u.DatabaseWaits = append(u.DatabaseWaits, result.DatabaseWait{Type: w.Type, Event: w.Event, Sessions: float64(sessions) / float64(d.n)})
	}
	slices.SortFunc(u.DatabaseWaits, func(a, b result.DatabaseWait) int {
		return cmp.Or(cmp.Compare(b.Sessions, a.Sessions), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Event, b.Event))
	})
}
