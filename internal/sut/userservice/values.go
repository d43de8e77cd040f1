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

	system   *System
	bodies   *attribution.Bodies
	isExempt func(exchange, key string) bool
}

func (u *System) addValues() {
	if u.KeepValues == nil || u.Unobserved {
		return
	}
	names := attribution.NewNames(u.RunID, u.Files.BusinessKeys(u.Profile), u.wiring.Messages.Span, nil)
	keeper := &valueKeeper{system: u, bodies: attribution.NewBodies(names), isExempt: u.Profile.Service.ExemptEvents()}
	u.values.Store(keeper)
	u.wiring.Add(&uuidLearner{names: names, wiring: &u.wiring}, keeper)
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
	u := k.system
	if !facts.Drained || facts.Interrupted {
		return
	}
	writes := &u.Profile.Service.Writes
	run := &values.Run{Rules: rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore}}
	if u.seesWire() {
		run.Events = rows.Run{Start: time.Now().Add(-u.wiring.Clock.Now()), End: time.Now()}
		run.Events.Changes, run.Unseen = k.bodies.Events()
	} else {
		run.Unseen = []string{values.AllEvents}
	}
	if u.Profile.ReadsCommits() {
		u.commits.AddRows(run)
	}
	if orderOf := u.aggregateOf(); orderOf != nil {
		for seq := range facts.Account.Offered {
			run.OrderOf = append(run.OrderOf, orderOf(seq))
		}
	}
	u.KeepValues(u.RunID, run)
}
