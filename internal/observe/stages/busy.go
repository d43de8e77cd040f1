package stages

import (
	"time"

	"spillway/internal/event"
	"spillway/internal/result"
)

// Busy is the total time that attempts and publishes took between Tracker.Begin and Tracker.End,
// including those of messages that never took effect.
type Busy struct {
	Handlers    time.Duration // time in attempts, and in scheduling their retries
	PoolWait    time.Duration // part of Handlers, as are Database and Failed
	Database    time.Duration
	Failed      time.Duration // failed attempts, and scheduling their retries
	Admission   time.Duration // waits for the rate limit, the concurrency limit or the breaker
	Unconfirmed time.Duration // from each publish to its outcome

	// These count the attempts that ended after Tracker.Begin, also after Tracker.End.
	Attempts       int64
	AttemptSeconds float64 // each has the whole time of its call
	WaitedSeconds  float64 // from when a message was due until its first attempt
}

// AttemptMean returns the mean time of an attempt in seconds, or nil without one.
func (b *Busy) AttemptMean() *float64 { return result.Number(b.AttemptSeconds / float64(b.Attempts)) }

// Begin starts the window over which Busy is summed.
func (t *Tracker) Begin(at time.Duration) { t.from.Store(int64(at)) }

// End ends the window. Work that is reported later still counts, as far as it overlaps the window.
func (t *Tracker) End(at time.Duration) { t.until.Store(int64(at)) }

// inWindow returns the overlap of an interval with the window.
func (t *Tracker) inWindow(start, end time.Duration) time.Duration {
	start = max(start, time.Duration(t.from.Load()))
	end = min(end, time.Duration(t.until.Load()))
	if end <= start {
		return 0
	}
	return end - start
}

// addAttempt adds an attempt's times to b. The event has only the lengths of the pool wait and the database work, so
// they are placed at the end of the attempt, in that order.
func (t *Tracker) addAttempt(b *Busy, e *event.Handled) {
	if e.Started == 0 { // only completion was observed
		return
	}
	connected := e.Finished - e.Database
	n := time.Duration(max(1, e.Batch)) // the messages of a call share its time
	b.Admission += t.inWindow(e.Started-e.Admission, e.Started) / n
	b.PoolWait += t.inWindow(connected-e.PoolWait, connected) / n
	b.Database += t.inWindow(connected, e.Finished) / n
	if d := t.inWindow(e.Started, e.Finished) / n; failed(e.Result) {
		b.addFailed(d)
	} else {
		b.Handlers += d
	}

	if e.Finished < time.Duration(t.from.Load()) {
		return
	}
	b.Attempts++
	b.AttemptSeconds += (e.Finished - e.Started).Seconds()
	if e.Attempt == 1 && e.Seq >= 0 && !e.Redriven {
		b.WaitedSeconds += max(0, e.Started-e.Scheduled).Seconds()
	}
}

func (b *Busy) addFailed(d time.Duration) {
	b.Handlers += d
	b.Failed += d
}

// Add adds other to b.
func (b *Busy) Add(other Busy) {
	b.Handlers += other.Handlers
	b.PoolWait += other.PoolWait
	b.Database += other.Database
	b.Failed += other.Failed
	b.Admission += other.Admission
	b.Unconfirmed += other.Unconfirmed
	b.Attempts += other.Attempts
	b.AttemptSeconds += other.AttemptSeconds
	b.WaitedSeconds += other.WaitedSeconds
}

// Busy returns the sums so far.
func (t *Tracker) Busy() Busy { return SumOf(t.BusyByClass()) }

// SumOf adds up the sums of several classes.
func SumOf(all []Busy) (sum Busy) {
	for _, b := range all {
		sum.Add(b)
	}
	return sum
}

// BusyByClass returns the sums of each class, or of all messages if there are no classes.
func (t *Tracker) BusyByClass() []Busy {
	sums := make([]Busy, max(1, t.cfg.Classes))
	for i := range t.shards {
		s := t.lockShard(int64(i))
		for class, b := range s.busy {
			sums[class].Add(b)
		}
		s.mu.Unlock()
	}
	return sums
}
