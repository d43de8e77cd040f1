package publishes

import (
	"maps"
	"slices"
	"time"

	"spillway/internal/validate/followups"
)

// closingWindow is how long before the end of its connection a publish without confirms may have been lost.
const closingWindow = time.Second

// Stopping records that the service is about to be stopped. What it publishes until it exits still counts.
func (r *Recorder) Stopping() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stoppedAt = time.Now()
}

// Overflow returns which limit the run has exceeded, or "".
func (r *Recorder) Overflow() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.overflow
}

// Run returns a copy of what was recorded, with the messages for which isFinished is true.
func (r *Recorder) Run(isFinished func(seq int64, m *followups.Message) bool) *followups.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	run := &followups.Run{Messages: map[int64]*followups.Message{}, Untraced: map[string]int{}, Revisited: maps.Clone(r.revisited), End: r.stoppedAt}
	for seq, recorded := range r.messages {
		m := recorded.Message
		if !isFinished(seq, &m) {
			continue
		}
		m.Inserted = slices.Clone(m.Inserted)
		m.Events = map[string]followups.Events{}
		for key, p := range recorded.events {
			m.Events[key.route] = r.add(m.Events[key.route], p)
		}
		run.Messages[r.cfg.Order.DrillSeq(seq)] = &m
	}
	for key, p := range r.untraced {
		n := p.sent - p.nacked
		if p.hasID { // without one, equal events may be about different messages
			n = min(n, 1)
		}
		run.Untraced[key.route] += n
	}
	return run
}

// add adds an event to the others of its message on its route.
func (r *Recorder) add(all followups.Events, p *publish) followups.Events {
	if all.First.IsZero() || p.First.Before(all.First) {
		all.First = p.First
	}
	if p.isTaken || p.sent > p.nacked {
		// Events that differ in an id or a time may still be repeats, so one that the broker has taken is enough.
		noneTakenYet := all.Count == 0 || all.Unconfirmed
		all.Unconfirmed = noneTakenYet && r.mayBeLost(p)
		all.Count++
	}
	all.Shared = all.Shared || p.Shared
	all.SameID = all.SameID || p.SameID
	all.SameBody = all.SameBody || p.SameBody
	all.CameBack = all.CameBack || p.CameBack
	return all
}

// mayBeLost reports whether a failing broker may not have taken the last publish of an event.
func (r *Recorder) mayBeLost(p *publish) bool {
	closedAt, isClosed := r.closedAt[p.connection]
	wasInFlight := isClosed && (p.confirming || closedAt.Sub(p.at) < closingWindow)
	return r.cfg.BrokerFails && !p.isTaken && wasInFlight
}
