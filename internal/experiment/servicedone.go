package experiment

import (
	"spillway/internal/experiment/service"
)

// done returns where the run learns what the user's own service has done.
func (r *run) done() service.Done {
	told := &r.o.Profile.Service.Done
	switch {
	case !told.Given():
		return &service.Unchecked{Records: r.ledger}
	case told.SQL == "":
		queue := r.plan.Beside.Queues[0].Name
		return service.NewEvents(service.EventsConfig{
			Run: r.o.RunID, From: told.Event, Queue: queue, Driver: r.driverBeside(), Header: r.site.Header, Ready: readyIn(r.site, queue), Span: r.ledger.Span, GoesOn: r.plan.InUse,
		})
	}
	q := r.db.(interface{ queries() *service.Queries }).queries()
	q.Began, q.Span = r.base.Start(), r.ledger.Span
	return q
}
