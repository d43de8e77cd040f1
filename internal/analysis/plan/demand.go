package plan

import (
	"fmt"
	"math"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// connections returns the database connections of n instances: for each, the most that one had in any run. It is nil if no run
// counted them.
func (ip *instancePlanner) connections(n int) *int {
	each := 0.0
	for _, t := range ip.runs {
		if u := t.Result.Utilization; u != nil && u.DatabaseConnections != nil {
			each = max(each, math.Ceil(*u.DatabaseConnections/float64(t.Profile.Service.Count)))
		}
	}
	if each == 0 {
		return nil
	}
	return new(n * int(each))
}

// addDemand adds what n instances ask of the shared servers at a rate. backlog and messages are those of the scenario, or nil and 0.
// Connections above the user's limit are a miss.
func (ip *instancePlanner) addDemand(n int, rate float64, backlog *float64, messages float64) {
	plan, r := ip.plan, ip.fastestRun()
	d := &Demand{PerMessage: usageOf(r.Result)}
	d.AtPeak, d.AtCapacity = d.PerMessage.times(rate), d.PerMessage.times(ip.capacity(n))
	if s := r.Result.Service; backlog != nil && s != nil && s.Path != nil {
		d.BrokerDiskBytes = result.Number(*backlog*float64(s.Path.BodyBytes+MessageOverheadBytes) + BrokerLogBytes)
	}
	if messages > 0 {
		d.WALBytes = d.PerMessage.times(messages).WALBytes
	}
	if limit, err := strconv.Atoi(r.Result.Environment.Postgres.Settings["max_connections"]); err == nil {
		d.ConnectionLimit = &limit
	}
	if d.LimitIsGiven = ip.req.MaxConnections > 0; d.LimitIsGiven {
		d.ConnectionLimit = &ip.req.MaxConnections
	}
	plan.Demand, plan.Connections = d, ip.connections(n)
	switch {
	case plan.Connections == nil && d.LimitIsGiven && ip.p.Service.UsesDatabase():
		ip.doubt = "no run counted the service's database connections, which takes a run of this release"
	case plan.Connections == nil || d.ConnectionLimit == nil || *plan.Connections <= *d.ConnectionLimit:
	case d.LimitIsGiven:
		plan.Misses = append(plan.Misses, fmt.Sprintf("%s open %s database connections, and the limit is %s; use a pooler or smaller pools, and plan again",
			InstancesText(n), format.Count(*plan.Connections), format.Count(*d.ConnectionLimit)))
	default:
		plan.Certainty.AddCaveat("%s database connections exceed max_connections of the test server, %s; give production's with --max-connections",
			format.Count(*plan.Connections), format.Count(*d.ConnectionLimit))
	}
}

// fastestRun returns the run with the highest throughput, in which work that is done by the clock counts the least.
func (ip *instancePlanner) fastestRun() Run {
	fastest := ip.runs[0]
	for _, t := range ip.runs {
		if t.Rate > fastest.Rate {
			fastest = t
		}
	}
	return fastest.Run
}

// usageOf returns the work of one message in a run.
func usageOf(r *result.Result) Usage {
	u := Usage{WALBytes: r.Inbox.WALBytesPerMessage}
	if w := r.Work; w != nil {
		u.Commits = w.CommitsPerMessage
		if w.PublishesPerMessage != nil {
			u.Messages = result.Number(1 + *w.PublishesPerMessage)
		}
	}
	if c := r.Commits(); c != nil && r.AcksEarly() && r.Messages.Applied > 0 { // Work also counts the messages that it has only taken
		u.Commits = result.Number(float64(c.Count) / float64(r.Messages.Applied))
	}
	return u
}

func (u Usage) times(n float64) Usage {
	for _, x := range []**float64{&u.Messages, &u.Commits, &u.WALBytes} {
		if *x != nil {
			*x = result.Number(**x * n)
		}
	}
	return u
}
