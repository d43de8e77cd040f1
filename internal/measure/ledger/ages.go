package ledger

import (
	"slices"
	"time"
)

// View is the ledger at one instant: how old the oldest message is in each place, and how many lie where. Ages are 0 where
// nothing lies, and Unknown in tiers of which workers do not tell, see Lies. They are exact but for the time between an event and its being told, plus, for messages back from a
// tier, the delay error of that tier. The broker cannot say them: quorum queues report no age, and classic ones a time in whole seconds.
type View struct {
	At        time.Duration
	Work      time.Duration            // oldest in the work queue, from its entry (sent, or the end of its tier's delay)
	Retry     time.Duration            // oldest in any tier
	Parking   time.Duration            // oldest in the parking lot
	Unsettled time.Duration            // oldest not settled anywhere, from scheduled
	WorkBound time.Duration            // of a service seen from outside: Work, if nothing has ended since the last poll; else 0
	Tiers     map[string]time.Duration // by nominal tier
	InTier    map[string]int
	Backlog   int // in the work queue, as far as events tell
	Held      int // delivered, unsettled
	Pending   int // due, not known to be at the broker
	RetryDebt int // in the tiers

	Unreported int // settled with the broker by a user's service, and not known to be done or parked

	Patience time.Duration // after which a message is given up that no queue shows and of which nothing is heard
}

// View looks at every page that may hold an unsettled message. It is meant to be called about ten times a second: a page
// without changes costs a few nanoseconds, one with changes about 10 µs.
func (l *Ledger) View(now time.Duration) View {
	return l.view(now, l.look(now, time.Duration(l.emptied.Load())))
}

// look puts together what the pages have to say. One that has nothing to say is not asked again until a message comes back to it: so a single one that
// never comes to an end does not make every look as long as the run.
func (l *Ledger) look(now, emptied time.Duration) pageSummary {
	l.looking.Lock()
	defer l.looking.Unlock()
	l.mu.Lock()
	back, pages := l.reopened, l.table()
	l.reopened = nil
	l.mu.Unlock()
	l.ask(back...)
	l.ask(pages[l.looked:]...)
	l.looked = len(pages)
	total := emptySummary()
	l.open = slices.DeleteFunc(l.open, func(p *page) bool {
		seen, done := p.pageSummary(now, emptied)
		if p.asked = !done; p.asked {
			total.merge(seen)
		}
		return done
	})
	return total
}

// ask has looks go on to these pages. The caller holds looking.
func (l *Ledger) ask(pages ...*page) {
	for _, p := range pages {
		if !p.asked {
			p.asked = true
			l.open = append(l.open, p)
		}
	}
}

func (l *Ledger) view(now time.Duration, total pageSummary) View {
	v := View{
		At: now, Patience: l.patience, Work: age(now, total.ready), Unsettled: age(now, total.unsettled), Backlog: total.backlog, Held: total.held,
		Pending: total.inFlight, Tiers: make(map[string]time.Duration, len(l.tiers)), InTier: make(map[string]int, len(l.tiers)),
	}
	for i, name := range l.tiers {
		t := total.tier(i)
		v.Tiers[name], v.InTier[name] = age(now, t.oldest), t.count
		v.Retry = max(v.Retry, v.Tiers[name])
		v.RetryDebt += t.count
	}
	v.Parking = age(now, l.parkedCounts.oldest(now))
	if where := l.lying.Load(); where != nil {
		l.complete(&v, where)
	}
	return v
}

func age(now, since time.Duration) time.Duration {
	if since == never {
		return 0
	}
	return max(0, now-since)
}

// Signs are what can be known of a path from outside, at one instant.
type Signs struct {
	View  View
	Ready int           // messages ready in the work queues and tiers; Unread when the broker did not say
	Still time.Duration // for how long nothing has moved
}

// Unread stands for a number that could not be read.
const Unread = -1

// MinPatience is how long nothing must move, with the queues empty, before messages that are not settled are given up. It is longer than a
// dead letter needs from an expired tier to the work queue, where for a moment no queue holds it. Where the broker delays what comes back, that
// is added: no queue shows it either, and a worker that let go of a message, or died with it, has told of no delay.
const MinPatience = 3 * time.Second

// Ending says whether a path has come to its end.
type Ending uint8

const (
	// Going: there is work left, or it cannot be told yet.
	Going Ending = iota
	// Settled: every message is settled, and no queue has one.
	Settled
	// Silent: no queue has a message and no worker holds one, yet of some nobody has heard the end. The audit says what became of them.
	Silent
)

// Work says whether there is some that is known to be left for the workers.
func (s *Signs) Work() bool { return s.Ready > 0 || s.View.Held+s.View.RetryDebt > 0 }

// Ending is the one notion of an empty path: a drain, a redrive and those who process parked messages end by it. That nothing is ready is not
// enough: a message may be held by a worker, or wait for its next attempt where no queue shows it.
func (s *Signs) Ending() Ending {
	v := &s.View
	switch {
	case s.Work():
		return Going
	case v.Backlog+v.Pending+v.Unreported == 0:
		return Settled
	case s.Ready == 0 && s.Still >= v.Patience:
		return Silent
	default:
		return Going
	}
}
