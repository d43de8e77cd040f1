// Package solve finds the settings with which a model meets every scenario of a question. It is the same search for the
// built-in workers, for a user's service, and for the advice of a run.
//
// The search finds the smallest sizes of a first design. It then looks at the objectives that these miss, or that keep
// them from being smaller, and picks remedies such as more attempts. Each remedy leads to further designs, which are sized in
// turn. The preferred solution is then confirmed by a long simulation. This file has the types of the search.
//
// Terms:
//   - An item is an entry of topology.queues, or the whole system if it has none.
//   - A size is what the search raises to give an item more capacity, such as its number of workers.
//   - A design is a choice of all other settings.
//   - The margin is the share by which the system may be slower than measured, at least model.MinMargin.
//
// Invariant: the result does not depend on the number of CPUs, since each batch of designs is fixed before it is sized.
package solve

import (
	"fmt"
	"time"

	"spillway/internal/model"
)

// Model is what the search needs to know about a system. Goroutines share it.
type Model interface {
	// Judge predicts settings in a scenario, given by its index.
	Judge(s Settings, scenario int, c model.Case) (*model.Verdict, error)
	// Sizes returns the sizes that are worth trying, for each item.
	Sizes(d Design) []Range
	// Handlers returns what a size costs. It does not fall as the size grows.
	Handlers(d Design, item, size int) int
	// Steps returns the designs with the next values of a remedy, or none if the system has no such setting.
	Steps(r Remedy, at *Obstacle) []Design
	// IsFixed reports whether the search must keep the value of a key.
	IsFixed(item int, key string) bool
}

// Range is the sizes of an item.
type Range struct {
	Least, Most int
	Current     int // what the user has today; it may be outside the range

	// Peaks are the sizes, in rising order, where the next larger size has less capacity. Only a system of one item has them.
	Peaks []int
}

// Question is what a search answers.
type Question struct {
	Scenarios int           // their number
	Designs   []Design      // to start from, the closest to the user's settings first
	Fallbacks []Design      // are tried if the evidence leads to no solution with its margin
	Survives  time.Duration // the longest outage that the user's retries outlast

	// IsAdvice asks for a change to a run that has missed. That change must keep the margin, and may use any remedy.
	// Its designs are sized one at a time, since together they may simulate only so many events.
	IsAdvice bool
	OnDesign func(Design) // for progress; may be nil
}

// Design is a choice of all settings except the sizes. A zero field keeps what the user has.
type Design struct {
	Delays         []time.Duration
	OutlastsOutage bool // retry.attempts are raised until the retries outlast the outage
	Doublings      int  // of retry.attempts, after that

	// Only the built-in workers have the following settings.
	AddsBreaker    bool
	FitsBreaker    bool          // the breaker's settings are adapted to the calls of one worker, and to the outage
	OpenFor        time.Duration // workers.breaker.open_for
	SharedLimit    bool          // workers.rate_limit is the quota
	QueueLimits    []float64     // by item
	Connections    int           // the most that the pool of each worker has
	Linger         *time.Duration
	RoundSize      int  // workers.poll.size
	AddsPartitions bool // kafka.partitions are raised to a multiple of the workers
	MaxAckPending  int

	Concurrency []int // by item
	// SizedByConcurrency has the items whose size is their concurrency. They have as few workers as they may.
	SizedByConcurrency []int
	// PrefetchHeadroom is the prefetch beyond one message per handler. Its unit is the number of
	// messages that a worker finishes during the round trip of an ack. If 8 handlers finish 3 messages in that time, a
	// headroom of 2 gives a prefetch of 8 + 2*3.
	PrefetchHeadroom int
	KeepsPrefetch    bool // keeps the user's prefetch instead of PrefetchHeadroom, as far as the concurrency allows

	Remedies []Remedy // those that have led to it from a first design
}

// key is the same for designs with the same settings.
func (d Design) key() string {
	linger := d.Linger // a nested pointer would be printed as its address
	d.Remedies = nil
	d.Linger = nil
	return fmt.Sprint(d, linger)
}

// Settings are a design with a size for each item.
type Settings struct {
	Design

	Sizes []int
}

// Key is the same for equal settings.
func (s *Settings) Key() string { return fmt.Sprint(s.key(), s.Sizes) }

// Obstacle is settings with one piece of the evidence against them.
type Obstacle struct {
	model.Evidence
	Settings
}

// With returns the obstacle's design after a change, as the only step of a remedy.
func (o *Obstacle) With(change func(*Design)) []Design {
	d := o.Design
	change(&d)
	return []Design{d}
}

// Outcome is a design at its smallest sizes, or else at those where its sizing has failed.
type Outcome struct {
	Settings

	IsMet        bool
	MarginMisses []model.Miss // what a solution would miss if the system were slower by the margin
	Handlers     int          // of all items

	// obstacle has the misses that remain, or else those of smaller sizes. It is empty if even the least have none.
	obstacle    []model.Miss
	isSimulated bool // the obstacle does not come from a formula
	isConfirmed bool
}

// HasMargin reports whether the settings meet everything, even if the system is slower by the margin.
func (o *Outcome) HasMargin() bool { return o.IsMet && len(o.MarginMisses) == 0 }
