package userservice

import (
	"spillway/internal/broker"
	"spillway/internal/broker/drivers"
	"spillway/internal/observe/completion"
	"spillway/internal/sut"
)

// doneSource returns the source that reports which messages the user's service has handled.
func (ev *evidence) doneSource(effects *completion.Effects) completion.Done {
	done := &ev.Profile.Service.Done
	switch {
	case ev.Profile.EndsAtQueue():
		return completion.AtBroker(ev.service.producer.AtBroker)
	case !done.Configured():
		return &completion.Unchecked{Ledger: ev.wiring.Messages}
	case done.SQL != "":
		q := ev.service.db.queries()
		q.Started = ev.wiring.Clock.Start()
		q.Span = ev.wiring.Messages.Span
		if ev.service.producer != nil {
			q.OfEvent = ev.service.producer.OfEvent
		}
		return q
	case done.Event.Exchange != "":
		return ev.newEvents()
	default:
		return effects.Done()
	}
}

func (ev *evidence) newEvents() *completion.Events {
	queue := ev.Plan.Extra.Queues[0].Name
	ev.events.Store(completion.NewEvents(completion.EventsConfig{
		Run: ev.RunID, From: ev.Profile.Service.Done.Event, Queue: queue, Driver: directDriver(ev.Env), Header: ev.Namespace.Header, Depth: sut.ReadyIn(ev.Namespace, queue),
		Span: ev.wiring.Messages.Span, KeepsRunning: ev.Plan.InUse,
	}))
	return ev.events.Load()
}

// directDriver returns a driver that bypasses the fault proxy. Network faults apply to the service,
// not to its watcher.
func directDriver(env *sut.Env) broker.Driver {
	if env.BrokerLink == nil {
		return env.Namespace.Driver(0)
	}
	driver, err := drivers.Driver(env.BrokerAddress, env.Namespace.Scope(), 0)
	if err != nil { // not expected: the address was parsed before
		return env.Namespace.Driver(0)
	}
	return driver
}
