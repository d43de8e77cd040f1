package userservice

import (
	"spillway/internal/observe/completion"
	"spillway/internal/sut"
)

// doneSource returns the source that reports which messages the user's service has handled.
func (u *System) doneSource() completion.Done {
	done := &u.Profile.Service.Done
	switch {
	case u.Profile.EndsAtQueue():
		return completion.Handed(u.producer.Handed)
	case !done.Configured():
		return &completion.Unchecked{Ledger: u.wiring.Messages}
	case done.SQL != "":
		q := u.db.queries()
		q.Started = u.wiring.Clock.Start()
		q.Span = u.wiring.Messages.Span
		if u.producer != nil {
			q.OfEvent = u.producer.OfEvent
		}
		return q
	case done.Event.Exchange != "":
		return u.newEvents()
	default:
		return u.effects.Load().Done()
	}
}

func (u *System) newEvents() *completion.Events {
	queue := u.Plan.Extra.Queues[0].Name
	u.events.Store(completion.NewEvents(completion.EventsConfig{
		Run: u.RunID, From: u.Profile.Service.Done.Event, Queue: queue, Driver: u.directDriver(), Header: u.Namespace.Header, Depth: sut.ReadyIn(u.Namespace, queue),
		Span: u.wiring.Messages.Span, KeepsRunning: u.Plan.InUse,
	}))
	return u.events.Load()
}

// seesDuplicates reports whether a second effect would show wherever the run counts effects.
func (u *System) seesDuplicates() bool {
	events := u.events.Load()
	effects := u.effects.Load()
	counted := (u.Profile.Service.Done.CountsEffects() || effects.Counted()) && (events == nil || events.AllNamed())
	return (counted || u.commits.Compared()) && !effects.Doubtful()
}

// addVersions adds the part that checks the order in which a service applied events, if the profile
// has a query for it.
func (u *System) addVersions() {
	if p := u.Profile; p.Service.Done.Versions != "" && p.ChecksOrder() {
		u.wiring.Add(&completion.Versions{
			Queries: u.db.queries(), AllowedStale: p.Expect.OrderViolations,
			OrderVersion: func(seq int64) (int64, int64) { return u.wiring.Load().OrderVersion(seq) },
			IsBad:        func(seq int64) bool { return u.wiring.Load().IsBad(seq) },
		})
	}
}
