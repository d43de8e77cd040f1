package ledger

import (
	"slices"
	"sync/atomic"
	"time"
)

// View is a snapshot of the ledger: the number of messages in each place, and the age of the
// oldest. An age is 0 for an empty place, and UnknownAge for retry tiers (one queue per retry
// delay) that workers do not report; see SetDepths.
//
// Ages are exact, except for the delay in reporting an event and, for messages back from a tier,
// up to one poll of the queues; see late.go. The broker cannot provide ages:
// quorum queues report none, and classic queues only a timestamp in whole seconds.
type View struct {
	At        time.Duration
	Work      time.Duration            // oldest in the work queue, since it was sent or its tier's delay expired
	Retry     time.Duration            // oldest in any tier
	Parking   time.Duration            // oldest in the parking queue
	Unsettled time.Duration            // oldest unsettled anywhere, since it was due
	Ended     time.Duration            // set by the one caller of TakeEnded
	WorkBound time.Duration            // if spillway polls a user's service for progress, the upper bound of Work: as if nothing finished since the last poll; otherwise 0
	Tiers     map[string]time.Duration // age of the oldest in each tier, by its delay before topology.time_scale
	InTier    map[string]int           // number of messages in each tier
	Backlog   int                      // in the work queue, according to events
	Held      int                      // delivered, unsettled
	Pending   int                      // due, not known to be at the broker
	RetryDebt int                      // waiting in the retry tiers
	Overdue   int                      // the part of RetryDebt whose delay has expired

	Classes           []ClassAge   // nil without WithClasses
	UnfinishedByClass []Unfinished // the same; for a user's service, it lacks what only the broker counts

	Unreported int // acked or rejected by a user's service, but not known to be done or parked

	GracePeriod time.Duration // how long a message may have no events and be in no queue before it is given up
}

// Unresolved returns the number of messages that are not known to be handled or parked.
func (v *View) Unresolved() int { return v.Backlog + v.Pending + v.Unreported + v.Held + v.RetryDebt }

// View returns the current snapshot, for which it scans every page that may hold an unsettled
// message. It is designed to be called about ten times a second: an unchanged page costs a few
// nanoseconds, a changed one about 10 µs.
func (l *Ledger) View(now time.Duration) View {
	total := l.scan(now, time.Duration(l.goneBefore.Load()))
	v := View{
		At: now, GracePeriod: l.gracePeriod, Work: age(now, total.oldestEntered), Unsettled: age(now, total.oldestDue), Backlog: total.backlog, Held: total.held,
		Pending: total.pending, Overdue: total.overdue, Tiers: make(map[string]time.Duration, len(l.tiers)), InTier: make(map[string]int, len(l.tiers)),
	}
	for i, name := range l.tiers {
		t := total.tier(i)
		v.Tiers[name], v.InTier[name] = age(now, t.oldest), t.count
		v.Retry = max(v.Retry, v.Tiers[name])
		v.RetryDebt += t.count
	}
	l.classes.addTo(&v, &total)
	v.Parking = age(now, l.parking.oldest(now))
	if d := l.depths.Load(); d != nil {
		l.addServiceState(&v, d)
	}
	return v
}

// TakeEnded returns the highest age at which a message was handled or parked since the last call. A
// message is oldest at its end, which a View of the unfinished ones misses. For a user's service it
// is 0; see PollState.Ended.
func (l *Ledger) TakeEnded() time.Duration { return time.Duration(l.ended.Swap(0)) }

func (l *Ledger) recordEnded(seq int64, age time.Duration) {
	if l.pollState != nil { // see TakeEnded
		return
	}
	raise(&l.ended, age)
	if c := &l.classes; c.classOf != nil {
		raise(&c.ends[c.classOf(seq)].age, age)
	}
}

// raise sets a maximum to d, unless it is higher.
func raise(maximum *atomic.Int64, d time.Duration) {
	for {
		if highest := maximum.Load(); int64(d) <= highest || maximum.CompareAndSwap(highest, int64(d)) {
			return
		}
	}
}

// scan merges the summaries of the active pages. A fully closed page is skipped until one of its
// messages is reopened, so a single stuck message does not make the cost of a scan grow with the
// run.
func (l *Ledger) scan(now, goneBefore time.Duration) pageSummary {
	l.scanMu.Lock()
	defer l.scanMu.Unlock()
	l.mu.Lock()
	reopened := l.reopened
	pages := l.table()
	l.reopened = nil
	l.mu.Unlock()
	l.activate(reopened...)
	l.activate(pages[l.scanned:]...)
	l.scanned = len(pages)
	total := emptySummary()
	late := l.latenessAt(now)
	l.active = slices.DeleteFunc(l.active, func(p *page) bool {
		summary, done := p.summary(now, goneBefore, late)
		p.active = !done
		if p.active {
			total.merge(summary)
		}
		return done
	})
	return total
}

// activate adds pages to future scans. The caller holds scanMu.
func (l *Ledger) activate(pages ...*page) {
	for _, p := range pages {
		if !p.active {
			p.active = true
			l.active = append(l.active, p)
		}
	}
}

func age(now, since time.Duration) time.Duration {
	if since == never {
		return 0
	}
	return max(0, now-since)
}

// DrainState is the input for deciding whether the queues have drained.
type DrainState struct {
	View    View
	Ready   int           // messages ready in the work queues and tiers; UnknownCount if the broker did not respond
	IdleFor time.Duration // time since the last progress
}

// UnknownCount is a count that could not be read.
const UnknownCount = -1

// MinGracePeriod is how long the queues must be empty and idle before unsettled messages are given
// up. It exceeds the time a dead letter takes from an expired tier to the work queue, during which
// no queue shows it. If the broker delays redeliveries, New adds that delay: no queue shows those
// messages either, and a worker that released a message or died with it reports no delay.
const MinGracePeriod = 3 * time.Second

// DrainStatus is the progress of a drain.
type DrainStatus uint8

const (
	// Draining: work is left, or it is too early to know.
	Draining DrainStatus = iota
	// Drained: every message is finished, and the queues are empty.
	Drained
	// Silent: the queues are empty and no worker holds a message, but some messages were never
	// reported as finished. The audit determines their state.
	Silent
)

// HasWork reports whether work is known to be left for the workers.
func (s *DrainState) HasWork() bool { return s.Ready > 0 || s.View.Held+s.View.RetryDebt > 0 }

// Status is the single definition of "drained", shared by the drain, the redrive and the processing
// of parked messages. Zero ready messages is not enough: a worker may hold a message, or it may
// await its next attempt where no queue shows it.
func (s *DrainState) Status() DrainStatus {
	v := &s.View
	switch {
	case s.HasWork(), s.Ready == UnknownCount:
		return Draining
	case v.Backlog+v.Pending+v.Unreported == 0:
		return Drained
	case s.IdleFor >= v.GracePeriod:
		return Silent
	default:
		return Draining
	}
}
