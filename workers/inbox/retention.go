package inbox

import (
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/postgres"
)

// Retention policies, by their names in profiles.
const (
	RetainAll        = "none"       // no purging: every claim is kept
	RetainDelete     = "delete"     // old claims are deleted
	RetainPartitions = "partitions" // claims are partitioned by time, and old partitions are dropped
)

// RetentionConfig configures a Retention.
type RetentionConfig struct {
	DB     *postgres.DB       // connected to the run's schema; one connection is used
	Policy string             // RetainDelete, or RetainPartitions for an inbox created with partitions of width Every
	Keep   time.Duration      // a claim is purged this long after its message was scheduled to be sent
	Every  time.Duration      // interval between purges
	Gone   func(seqs []int64) // called with the sequence numbers of purged claims
}

// Retention purges old claims (the ids of handled messages) from the inbox. A message that is
// redelivered after its claim was purged is applied again.
type Retention struct {
	cfg RetentionConfig

	mu     sync.Mutex
	counts RetentionCounts // guarded by mu
}

// RetentionCounts holds the counters and durations of the purges.
type RetentionCounts struct {
	Purges    int64         // completed purges
	Claims    int64         // purged claims
	Postponed int64         // purges that were deferred, at least in part, because the inbox was in use
	Failed    int64         // purges that failed
	Busy      time.Duration // total duration of all purges
	Longest   time.Duration // duration of the longest purge
}

// NewRetention returns a Retention. Call Run to start purging.
func NewRetention(cfg RetentionConfig) *Retention { return &Retention{cfg: cfg} }

// Counts returns the counters so far.
func (r *Retention) Counts() RetentionCounts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// Run purges until ctx is done. After a failed purge it waits for the next one, since the delay
// costs only disk space.
func (r *Retention) Run(ctx context.Context) {
	ticker := time.Tick(r.cfg.Every)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker:
		}

		started := time.Now()
		n, err := r.purge(ctx, started)
		if ctx.Err() != nil && err != nil {
			return
		}

		r.record(n, time.Since(started), err)
	}
}

func (r *Retention) purge(ctx context.Context, now time.Time) (int64, error) {
	before := now.Add(-r.cfg.Keep)
	if r.cfg.Policy == RetainPartitions {
		return r.cfg.DB.RollPartitions(ctx, now, before, r.cfg.Every, r.cfg.Gone)
	}
	return r.cfg.DB.Purge(ctx, before, r.cfg.Gone)
}

func (r *Retention) record(n int64, took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	c := &r.counts
	c.Claims += n
	c.Busy += took
	c.Longest = max(c.Longest, took)

	switch {
	case errors.Is(err, postgres.ErrInUse):
		c.Postponed++
	case err != nil:
		c.Failed++
	default:
		c.Purges++
	}
}
