package profile

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// databaseFaultPrefix is the name prefix of database faults.
const databaseFaultPrefix = "postgres."

// checkDatabaseRequired rejects publish modes and faults that need a database in a run without one.
func checkDatabaseRequired(v *validator) {
	if v.NeedsDatabase() {
		return
	}
	if v.Publish.Mode != "direct" && v.valid("publish.mode") {
		v.report("publish.mode", "%s writes orders, but with inbox.strategy none the run has no database; want direct", v.Publish.Mode)
	}
	for i, f := range v.Faults {
		if strings.HasPrefix(f.Kind, databaseFaultPrefix) {
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s needs a database, but with inbox.strategy none the run has none", f.Kind)
		}
		if f.Target == TargetDatabase {
			v.report(fmt.Sprintf("faults.%d.target", i), "is the database, but with inbox.strategy none the run has none")
		}
	}
}

// RetainAll is the retention policy that never purges the inbox.
const RetainAll = "none"

// checkRetention rejects a retention period that ends while a duplicate can still arrive. In the
// worst case, a message is retried, stays parked until it is redriven, is retried again, and is
// then replayed. Each of the two rounds of retries can last retry.max_age plus one delay.
func checkRetention(v *validator) {
	r := v.Inbox.Retention
	if r.Policy == RetainAll {
		return
	}
	if v.Topology.ParkingRetention == 0 {
		v.report("inbox.retention.policy", "%s purges the ids of messages that stay parked forever, so a redrive would apply them again; set topology.parking_retention", r.Policy)
		return
	}
	delay := v.Topology.LongestDelay()
	if minKeep := 2*(v.Retry.MaxAge+delay) + v.Topology.ParkingRetention + r.ReplayHorizon; r.Keep <= minKeep {
		v.report("inbox.retention.keep", "%s must exceed %s, the time during which a duplicate can arrive: "+
			"2 x (retry.max_age %s + longest retry delay %s), because a redrive restarts the budget, + topology.parking_retention %s + replay_horizon %s",
			durationText(r.Keep), durationText(minKeep), durationText(v.Retry.MaxAge), durationText(delay), durationText(v.Topology.ParkingRetention), durationText(r.ReplayHorizon))
	}
}

// maxPartitions limits the partitions of the inbox table, because PostgreSQL's query planner
// considers all of them whenever a handler claims a message id.
const maxPartitions = 1000

func (r *Retention) hasTooManyPartitions() bool {
	return r.Policy == "partitions" && r.Every > 0 && r.Keep/r.Every > maxPartitions
}

func (r *Retention) shortestPartition() time.Duration {
	return (r.Keep / maxPartitions).Round(time.Second) + time.Second
}

func checkPartitionCount(v *validator) {
	if r := &v.Inbox.Retention; r.hasTooManyPartitions() {
		v.report("inbox.retention.every", "%s creates %d partitions for a retention of %s; at most %d are allowed, so set %s or more",
			durationText(r.Every), r.Keep/r.Every, durationText(r.Keep), maxPartitions, durationText(r.shortestPartition()))
	}
}

// Values of inbox.events.relay other than auto.
const (
	eventsOn  = "on"
	eventsOff = "off"
)

// RelaysEvents reports whether a run of the profile publishes the outgoing events of refusals.
func (p *Profile) RelaysEvents() bool {
	switch p.Inbox.Events.Relay {
	case eventsOn:
		return p.NeedsDatabase()
	case eventsOff:
		return false
	default:
		return p.NeedsDatabase() && p.CanRefuse()
	}
}

// CanRefuse reports whether a message can end in a business refusal: because a refused fraction is
// set, an external command or endpoint decides, or the load may exhaust the stock of a SKU. In
// doubt it returns true.
func (p *Profile) CanRefuse() bool {
	if p.WorstFail().Refused > 0 || p.Effect.Kind == EffectCommand || p.Effect.URL != "" {
		return true
	}
	for _, f := range p.Faults {
		if f.Fail.Refused > 0 {
			return true
		}
	}
	return float64(p.Inbox.InitialStock) < p.Load.offeredUpperBound()*float64(p.Load.CountMax)
}

// maxClosedRate exceeds the highest publish rate measured for one process, in messages per second.
// It bounds the size of a closed-loop load, which has no configured rate.
const maxClosedRate = 1_000_000

// offeredUpperBound returns an upper bound on the number of offered messages.
func (l *Load) offeredUpperBound() float64 {
	span := (l.Warmup + l.Duration).Seconds()
	if l.Closed() {
		return min(maxClosedRate*span, maxOffered)
	}
	peak := 1.0
	for i := range l.Shape {
		peak = max(peak, l.Shape[i].peak())
	}
	return math.Ceil(l.Rate*peak*span) + float64(l.TotalBacklog())
}

// peak returns the highest level of the part.
func (p *ShapePart) peak() float64 {
	highest := max(p.Level+p.Amplitude, p.From, p.To, p.Peak)
	for _, level := range p.Levels {
		highest = max(highest, level)
	}
	return highest
}

// describeRefusals returns a clause for error messages that states whether refusals are possible.
func (p *Profile) describeRefusals() string {
	if p.CanRefuse() {
		return "the profile can cause refusals"
	}
	return "the profile cannot cause refusals"
}
