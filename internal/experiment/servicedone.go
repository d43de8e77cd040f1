package experiment

import (
	"spillway/internal/experiment/service"
)

// doneSource returns the source that reports which messages the user's service has handled.
func (r *run) doneSource() service.Done {
	done := &r.opts.Profile.Service.Done
	switch {
	case !done.Configured():
		return &service.Unchecked{Ledger: r.ledger}
	case done.SQL == "":
		queue := r.plan.Extra.Queues[0].Name
		return service.NewEvents(service.EventsConfig{
			Run: r.opts.RunID, From: done.Event, Queue: queue, Driver: r.directDriver(), Header: r.namespace.Header, Depth: readyIn(r.namespace, queue), Span: r.ledger.Span, KeepsRunning: r.plan.InUse,
		})
	}
	q := r.queries()
	q.Started, q.Span = r.clock.Start(), r.ledger.Span
	return q
}

// addVersions adds the part that checks the order in which a service applied events, if the profile
// has a query for it.
func (r *run) addVersions() error {
	if p := r.opts.Profile; p.Service.Done.Versions != "" && p.ChecksOrder() {
		r.parts = append(r.parts, &service.Versions{Queries: r.queries(), OrderVersion: r.load.OrderVersion, IsBad: r.load.IsBad, AllowedStale: p.Expect.OrderViolations})
	}
	return nil
}

func (r *run) queries() *service.Queries {
	return r.db.(interface{ queries() *service.Queries }).queries()
}
