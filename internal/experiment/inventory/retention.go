// Package inventory holds the parts of a run that belong to the service under test: its outgoing events, its calls of other services, the order in which
// it applies events, what its inbox forgets, and who else listens.
package inventory

import (
	"context"
	"sync"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/workers/inbox"
)

// Retention lets the inbox forget, and remembers for the audit which claims it has let go: a claim without an effect must
// be found also when it is gone.
type Retention struct {
	part.None

	db    *postgres.DB // a pool of its own: the purge is no handler
	cfg   *profile.Retention
	inbox *inbox.Retention
	purge part.Background

	mu   sync.Mutex
	gone bits // by sequence; guarded by mu
}

// NewRetention purges by a connection that it closes in the end. forgotten hears how many claims each purge has let go.
func NewRetention(db *postgres.DB, cfg *profile.Retention, forgotten func(claims int)) *Retention {
	r := &Retention{db: db, cfg: cfg}
	r.inbox = inbox.NewRetention(inbox.RetentionConfig{
		DB: db, Policy: cfg.Policy, Keep: cfg.Keep, Every: cfg.Every, Gone: func(seqs []int64) {
			forgotten(len(seqs))
			r.note(seqs)
		},
	})
	return r
}

func (r *Retention) note(seqs []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, seq := range seqs {
		r.gone.set(seq)
	}
}

// Start implements part.Part.
func (r *Retention) Start(hard context.Context) error {
	r.purge.Begin(hard, r.inbox.Run)
	return nil
}

// Finish implements part.Part: what the inbox still knows, the audit reads.
func (r *Retention) Finish(context.Context) { r.purge.End() }

// Audit implements part.Part.
func (r *Retention) Audit(_ context.Context, truth *ledger.Truth) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gone.each(truth.Claimed)
	return nil
}

// Report implements part.Part.
func (r *Retention) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	c := r.inbox.Counts()
	res.Inbox.Retention = &result.Retention{
		Policy: r.cfg.Policy, Purges: c.Purges, Claims: c.Claims, Postponed: c.Postponed, Failed: c.Failed,
		BusySeconds: c.Busy.Seconds(), LongestSeconds: c.Longest.Seconds(),
	}
	if c.Claims > 0 && o.Account.DuplicateEffects > 0 {
		f.Info("forgotten", "the inbox had forgotten %d claims: a message that comes again more than %s after it was due is applied again", c.Claims, r.cfg.Keep)
	}
}

// Close implements part.Part.
func (r *Retention) Close() { r.db.Close() }

// bits is a set of small numbers, a bit each.
type bits []uint64

func (b *bits) set(n int64) {
	if n < 0 {
		return
	}
	for int64(len(*b)) <= n/64 {
		*b = append(*b, 0)
	}
	(*b)[n/64] |= 1 << (n % 64)
}

func (b bits) each(do func(n int64)) {
	for i, word := range b {
		for k := range 64 {
			if word&(1<<k) != 0 {
				do(int64(i*64 + k))
			}
		}
	}
}
