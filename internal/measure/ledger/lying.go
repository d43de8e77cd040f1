package ledger

import "time"

// Unknown is an age that nobody can tell.
const Unknown time.Duration = -1

// Lying is where messages are on a path whose workers tell only of what is done: the broker has counted them, and says of none which it is. To the
// records they are all in the work queue.
type Lying struct {
	Ready  int            // in the work queue
	Held   int            // by workers; the ledger's patience is longer than this number is old
	Tiers  map[string]int // waiting for their next attempt, by nominal tier
	Parked int            // given up, and no event has told of them by name

	Unwatched bool // nobody tells of what is done, either: what was counted is all that is known
}

// Waiting returns how many are not at their end.
func (w *Lying) Waiting() int {
	n := w.Ready + w.Held
	for _, tier := range w.Tiers {
		n += tier
	}
	return n
}

// Lies notes where messages are. What is not done though nothing has lain anywhere for the ledger's patience is gone. On an unwatched path, where
// everything stays undone, it is gone as soon as the queues are empty: its consumers always hold something. Emptied, which sees the work queue alone, is
// not heard any more.
func (l *Ledger) Lies(at time.Duration, where Lying) {
	if where.Waiting() > 0 {
		l.lay.Store(int64(at))
	}
	l.lying.Store(&where)
	before := at - l.patience
	if time.Duration(l.lay.Load()) <= before || where.Unwatched && where.Waiting() == where.Held {
		l.emptied.Store(int64(before))
	}
}

// spread puts what the records have in the work queue where the broker has counted it.
func (v *View) spread(where *Lying) {
	take := func(n int) int {
		if !where.Unwatched {
			n = min(n, v.Backlog) // the others are not the run's, or done by now
		}
		v.Backlog = max(0, v.Backlog-n)
		return n
	}
	take(where.Parked)
	for name := range v.Tiers {
		v.Tiers[name] = Unknown
	}
	for name, counted := range where.Tiers {
		v.InTier[name] = take(counted)
		v.RetryDebt += v.InTier[name]
	}
	v.Held, v.Retry = take(where.Held), Unknown
}

// Keep notes that of the messages whose end nobody tells, only so many are still on the path. Which these are is not known: those that were due
// first are taken for done. One goroutine at a time calls it.
func (l *Ledger) Keep(n int, now time.Duration) {
	emptied := time.Duration(l.emptied.Load())
	open := l.look(now, emptied).backlog
	for going := true; going && open > n && l.kept < l.Span(); {
		l.update(l.kept, func(r *record) {
			switch r.place {
			case ready:
				r.finish(1, reportedDone)
				if r.due >= emptied { // else it was taken for gone, and is not among the open ones
					open--
				}
			case unseen, pending: // what is due after it waits for it
				going = false
			}
		})
		if going {
			l.kept++
		}
	}
}
