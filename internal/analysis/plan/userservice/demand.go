package userservice

import (
	"fmt"
	"math"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// databaseConnections returns the database connections that n instances open, assuming that each
// opens as many as the highest number per instance in any run. It returns nil if no run counted
// them.
func databaseConnections(m *servicemodel.Model, n int) *int {
	perInstance := 0.0
	for _, t := range m.Runs {
		if u := t.Result.Utilization; u != nil && u.DatabaseConnections != nil {
			perInstance = max(perInstance, math.Ceil(*u.DatabaseConnections/float64(t.Profile.Service.Count)))
		}
	}
	if perInstance == 0 {
		return nil
	}
	return new(n * int(perInstance))
}

// addDemand adds the load that n instances put on the broker and the database at a rate. The plan
// is missed if they open more connections than the user's limit.
func (a *Answer) addDemand(n int, rate float64) {
	fastest := a.model.FastestRun().Result
	demand := &plan.Demand{
		PerMessage: usageOf(fastest, 1),
		AtPeak:     usageOf(fastest, rate),
		AtCapacity: usageOf(fastest, a.model.Curve.CapacityOf(n)),
	}

	if limit, err := strconv.Atoi(fastest.Environment.Postgres.Settings["max_connections"]); err == nil {
		demand.ConnectionLimit = &limit
	}

	if a.req.MaxConnections > 0 {
		demand.LimitIsGiven = true
		demand.ConnectionLimit = &a.req.MaxConnections
	}

	a.Demand = demand
	a.Connections = databaseConnections(a.model, n+a.req.Spare)
	switch {
	case a.Connections == nil && demand.LimitIsGiven && a.model.Profile.Service.UsesDatabase():
		a.doubt = "no run counted the service's database connections, which takes a run of this release"
	case a.Connections == nil || demand.ConnectionLimit == nil || *a.Connections <= *demand.ConnectionLimit: // no known excess
	case demand.LimitIsGiven:
		a.Misses = append(a.Misses, fmt.Sprintf("%s open %s database connections, and the limit is %s; use a pooler or smaller pools, and plan again",
			model.InstancesText(n+a.req.Spare), format.Count(*a.Connections), format.Count(*demand.ConnectionLimit)))
	default:
		a.Certainty.AddCaveat("%s database connections exceed the test server's %s; give yours with --max-connections",
			format.Count(*a.Connections), format.Count(*demand.ConnectionLimit))
	}
}

// addDiskDemand adds the disk space that varying traffic takes on the servers.
func addDiskDemand(m *servicemodel.Model, demand *plan.Demand, p *servicemodel.Prediction) {
	r := m.FastestRun().Result
	if s := r.Service; s != nil && s.Path != nil && m.Profile.Broker == profile.BrokerRabbitMQ {
		demand.BrokerDiskBytes = result.Number(*p.BacklogMessages*float64(s.Path.BodyBytes+model.MessageOverheadBytes) + model.BrokerLogBytes)
	}
	demand.WALBytes = usageOf(r, p.Episode.Traffic.Before(p.Episode.Until)).WALBytes
}

// usageOf returns a run's broker and database usage per message, multiplied by a number or a rate of messages.
func usageOf(r *result.Result, messages float64) plan.Usage {
	usage := plan.Usage{WALBytes: r.Inbox.WALBytesPerMessage}
	if w := r.Work; w != nil {
		usage.Commits = w.CommitsPerMessage
		if w.PublishesPerMessage != nil {
			usage.Messages = result.Number(1 + *w.PublishesPerMessage) // the message itself, and what it causes
		}
	}

	// The service acks before it commits, so Work also counts messages that were never applied.
	if c := r.Commits(); c != nil && r.AcksEarly() && r.Messages.Applied > 0 {
		usage.Commits = result.Number(float64(c.Count) / float64(r.Messages.Applied))
	}

	for _, figure := range []**float64{&usage.Messages, &usage.Commits, &usage.WALBytes} {
		if *figure != nil {
			*figure = result.Number(**figure * messages)
		}
	}
	return usage
}
