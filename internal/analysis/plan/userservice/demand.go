package userservice

import (
	"fmt"
	"math"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// connections returns the database connections of n instances: for each, the most that one had in
// any run. It is nil if no run counted them.
func (m *Model) connections(n int) *int {
	each := 0.0
	for _, t := range m.runs {
		if u := t.Result.Utilization; u != nil && u.DatabaseConnections != nil {
			each = max(each, math.Ceil(*u.DatabaseConnections/float64(t.Profile.Service.Count)))
		}
	}
	if each == 0 {
		return nil
	}
	return new(n * int(each))
}

// addDemand adds what n instances ask of the shared servers at a rate. Connections above the user's
// limit are a miss.
func (a *Answer) addDemand(n int, rate float64) {
	r := a.model.fastestRun().Result
	d := &plan.Demand{PerMessage: usageOf(r, 1), AtPeak: usageOf(r, rate), AtCapacity: usageOf(r, a.model.curve.capacity(n))}
	if limit, err := strconv.Atoi(r.Environment.Postgres.Settings["max_connections"]); err == nil {
		d.ConnectionLimit = &limit
	}
	if d.LimitIsGiven = a.req.MaxConnections > 0; d.LimitIsGiven {
		d.ConnectionLimit = &a.req.MaxConnections
	}
	a.Demand = d
	a.Connections = a.model.connections(n)
	switch {
	case a.Connections == nil && d.LimitIsGiven && a.model.profile.Service.UsesDatabase():
		a.doubt = "no run counted the service's database connections, which takes a run of this release"
	case a.Connections == nil || d.ConnectionLimit == nil || *a.Connections <= *d.ConnectionLimit:
	case d.LimitIsGiven:
		a.Misses = append(a.Misses, fmt.Sprintf("%s open %s database connections, and the limit is %s; use a pooler or smaller pools, and plan again",
			plan.InstancesText(n), format.Count(*a.Connections), format.Count(*d.ConnectionLimit)))
	default:
		a.Certainty.AddCaveat("%s database connections exceed the test server's %s; give yours with --max-connections",
			format.Count(*a.Connections), format.Count(*d.ConnectionLimit))
	}
}

// addDiskDemand adds the disk space that varying traffic takes on the servers.
func (a *Answer) addDiskDemand(p *Prediction) {
	r := a.model.fastestRun().Result
	if s := r.Service; s != nil && s.Path != nil && a.model.profile.Broker == profile.BrokerRabbitMQ {
		a.Demand.BrokerDiskBytes = result.Number(*p.BacklogMessages*float64(s.Path.BodyBytes+plan.MessageOverheadBytes) + plan.BrokerLogBytes)
	}
	a.Demand.WALBytes = usageOf(r, p.Scenario.Traffic.Before(p.Scenario.Until)).WALBytes
}

// usageOf returns the work that a number of messages took in a run.
func usageOf(r *result.Result, messages float64) plan.Usage {
	u := plan.Usage{WALBytes: r.Inbox.WALBytesPerMessage}
	if w := r.Work; w != nil {
		u.Commits = w.CommitsPerMessage
		if w.PublishesPerMessage != nil {
			u.Messages = result.Number(1 + *w.PublishesPerMessage)
		}
	}
	if c := r.Commits(); c != nil && r.AcksEarly() && r.Messages.Applied > 0 { // Work also counts the messages that it has only taken
		u.Commits = result.Number(float64(c.Count) / float64(r.Messages.Applied))
	}
	for _, x := range []**float64{&u.Messages, &u.Commits, &u.WALBytes} {
		if *x != nil {
			*x = result.Number(**x * messages)
		}
	}
	return u
}
