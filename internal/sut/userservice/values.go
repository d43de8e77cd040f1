package userservice

import (
	"time"

	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/values"
)

// valueKeeper is the part that gives the rows and events of a run to its gate.
type valueKeeper struct {
	lifecycle.None

	evidence *evidence
	bodies   *attribution.Bodies
	isExempt func(exchange, key string) bool
}

func (ev *evidence) addValueRecorder() {
	if ev.KeepValues == nil || ev.Unobserved {
		return
	}
	names := attribution.NewNames(ev.RunID, ev.Files.BusinessKeys(ev.Profile), ev.wiring.Messages.Span, nil)
	keeper := &valueKeeper{evidence: ev, bodies: attribution.NewBodies(names), isExempt: ev.Profile.Service.ExemptEvents()}
	ev.service.proxies.values.Store(keeper)
	ev.wiring.Add(&uuidLearner{names: names, wiring: &ev.wiring}, keeper)
}

// observe keeps a message on the wire if it is an event. The keeper may be nil.
func (k *valueKeeper) observe(c *envelope.Content) {
	switch {
	case k == nil || !c.Published:
	case k.isExempt(c.Exchange, c.RoutingKey):
		k.bodies.Omit(attribution.RouteName(c.Exchange, c.RoutingKey))
	default:
		k.bodies.Add(c)
	}
}

// Report implements lifecycle.Part. A service that was stopped at work has no final values.
func (k *valueKeeper) Report(facts *lifecycle.Facts, _ *result.Result, _ *validate.Findings) {
	ev := k.evidence
	if !facts.Drained || facts.Interrupted {
		return
	}
	writes := &ev.Profile.Service.Writes
	run := &values.Run{Rules: rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore}}
	if ev.seesWire() {
		run.Events = rows.Run{Start: time.Now().Add(-ev.wiring.Clock.Now()), End: time.Now()}
		run.Events.Changes, run.Unseen = k.bodies.Events()
	} else {
		run.Unseen = []string{values.AllEvents}
	}
	if ev.Profile.ReadsCommits() {
		ev.commits.AddRows(run)
	}
	if orderOf := ev.aggregateOf(); orderOf != nil {
		for seq := range facts.Account.Offered {
			run.OrderOf = append(run.OrderOf, orderOf(seq))
		}
	}
	ev.KeepValues(ev.RunID, run)
}
