// Package workload holds the parts of a run that belong to the built-in inventory workload: its
// outgoing events, its calls to external services, event ordering, inbox retention, delivery
// counts, and a second subscriber.
package workload

import (
	"context"
	"sync"

	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/workers/inbox"
)

// Retention is the part that purges old claims (deduplication rows) from the inbox. It remembers
// which it has purged, so that the audit can still detect a message that was claimed but had no
// effect.
type Retention struct {
	lifecycle.None

	db    *postgres.DB // a dedicated pool, so that purges do not compete with handlers
	cfg   *profile.Retention
	inbox *inbox.Retention
	purge lifecycle.Background

	mu     sync.Mutex
	purged bitset // by sequence number; guarded by mu
}

// NewRetention returns a Retention that owns db, and closes it in Close. onPurge receives the
// number of claims that each purge deleted.
func NewRetention(db *postgres.DB, cfg *profile.Retention, onPurge func(claims int)) *Retention {
	r := &Retention{db: db, cfg: cfg}
	r.inbox = inbox.NewRetention(inbox.RetentionConfig{
		DB: db, Policy: cfg.Policy, Keep: cfg.Keep, Every: cfg.Every, Gone: func(seqs []int64) {
			onPurge(len(seqs))
			r.recordPurged(seqs)
		},
	})
	return r
}

func (r *Retention) recordPurged(seqs []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, seq := range seqs {
		r.purged.set(seq)
	}
}

// Start implements lifecycle.Part.
func (r *Retention) Start(hardStopCtx context.Context) error {
	r.purge.Start(hardStopCtx, r.inbox.Run)
	return nil
}

// Finish implements lifecycle.Part. It stops purging, so that the audit can read the remaining claims
// from the inbox.
func (r *Retention) Finish(context.Context) { r.purge.Stop() }

// Audit implements lifecycle.Part. It adds the purged claims to truth.
func (r *Retention) Audit(_ context.Context, truth *account.Truth) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.purged.each(truth.Claimed)
	return nil
}

// Report implements lifecycle.Part.
func (r *Retention) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	c := r.inbox.Counts()
	res.Inbox.Retention = &result.Retention{
		Policy: r.cfg.Policy, Purges: c.Purges, Claims: c.Claims, Postponed: c.Postponed, Failed: c.Failed,
		BusySeconds: c.Busy.Seconds(), LongestSeconds: c.Longest.Seconds(),
	}
	if c.Claims > 0 && facts.Account.DuplicateEffects > 0 {
		f.Info(result.CodeForgotten, "the inbox had purged %d claims: a message that is redelivered more than %s after it was due is applied again", c.Claims, r.cfg.Keep)
	}
}

// Close implements lifecycle.Part.
func (r *Retention) Close() { r.db.Close() }

// bitset is a set of small non-negative integers.
type bitset []uint64

func (b *bitset) set(n int64) {
	if n < 0 {
		return
	}
	for int64(len(*b)) <= n/64 {
		*b = append(*b, 0)
	}
	(*b)[n/64] |= 1 << (n % 64)
}

func (b bitset) each(do func(n int64)) {
	for i, word := range b {
		for k := range 64 {
			if word&(1<<k) != 0 {
				do(int64(i*64 + k))
			}
		}
	}
}
