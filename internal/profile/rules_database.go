package profile

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// databaseFaults starts the names of the faults that break the database.
const databaseFaults = "postgres."

// databaseIsNeeded refuses ways of publishing that write orders, and faults of the database, in a run without one.
func databaseIsNeeded(j *ruleContext) {
	if j.NeedsDatabase() {
		return
	}
	if j.Publish.Mode != "direct" && j.sound("publish.mode") {
		j.report("publish.mode", "%s writes orders, but with inbox.strategy none the run has no database; want direct", j.Publish.Mode)
	}
	for i, f := range j.Faults {
		if strings.HasPrefix(f.Kind, databaseFaults) {
			j.report(fmt.Sprintf("faults.%d.kind", i), "%s breaks the database, but with inbox.strategy none the run has none", f.Kind)
		}
		if f.Target == TargetDatabase {
			j.report(fmt.Sprintf("faults.%d.target", i), "is the database, but with inbox.strategy none the run has none")
		}
	}
}

// RetainAll is the policy of an inbox that forgets nothing.
const RetainAll = "none"

// retentionSuffices refuses an inbox that forgets a message which may still come again: for as long as it may be retried, then
// lie in parking until somebody redrives it, be retried anew from there, or be replayed. A retry may begin at the end of its age budget, and
// comes back a delay later.
func retentionSuffices(j *ruleContext) {
	r := j.Inbox.Retention
	if r.Policy == RetainAll {
		return
	}
	if j.Topology.ParkingRetention == 0 {
		j.report("inbox.retention.policy", "%s forgets messages that parking keeps for ever, and a redrive would apply them again; set topology.parking_retention", r.Policy)
		return
	}
	delay := j.Topology.LongestDelay()
	if least := 2*(j.Retry.MaxAge+delay) + j.Topology.ParkingRetention + r.ReplayHorizon; r.Keep <= least {
		j.report("inbox.retention.keep", "%s is not above %s, for which a message may come again: "+
			"twice retry.max_age %s and the longest delay %s, since a redrive begins anew, + topology.parking_retention %s + replay_horizon %s",
			durationText(r.Keep), durationText(least), durationText(j.Retry.MaxAge), durationText(delay), durationText(j.Topology.ParkingRetention), durationText(r.ReplayHorizon))
	}
}

// maxPartitions bounds an inbox's partitions: every claim is planned against all of them.
const maxPartitions = 1000

func partitionsStayFew(j *ruleContext) {
	r := j.Inbox.Retention
	if r.Policy == "partitions" && r.Every > 0 && r.Keep/r.Every > maxPartitions {
		j.report("inbox.retention.every", "%s makes %d partitions of the %s that are kept; at most %d are sensible, so %s or more",
			durationText(r.Every), r.Keep/r.Every, durationText(r.Keep), maxPartitions, durationText((r.Keep/maxPartitions).Round(time.Second)+time.Second))
	}
}

// Values of inbox.events.relay that the rules look at.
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

// CanRefuse reports whether messages can end in a business refusal: because a share of them is to, because somebody else decides, or because the load may
// ask for more of one SKU than there is of it. It errs on the side of yes.
func (p *Profile) CanRefuse() bool {
	if p.Workers.Fail.Refused > 0 || p.Effect.Kind == EffectCommand || p.Effect.URL != "" {
		return true
	}
	for _, f := range p.Faults {
		if f.Fail.Refused > 0 {
			return true
		}
	}
	return float64(p.Inbox.InitialStock) < p.Load.offeredAtMost()*float64(p.Load.CountMax)
}

// closedRateAtMost is more messages a second than any one process has ever brought to a broker. It bounds what a closed load,
// which has no rate, can ask for.
const closedRateAtMost = 1_000_000

// offeredAtMost returns a number of messages that the load does not exceed.
func (l *Load) offeredAtMost() float64 {
	span := (l.Warmup + l.Duration).Seconds()
	if l.Closed() {
		return min(closedRateAtMost*span, maxOffered)
	}
	peak := 1.0
	for i := range l.Shape {
		peak = max(peak, l.Shape[i].peak())
	}
	return math.Ceil(l.Rate*peak*span) + float64(l.Backlog)
}

// peak returns the highest level of the part.
func (p *ShapePart) peak() float64 {
	highest := max(p.Level+p.Amplitude, p.From, p.To, p.Peak)
	for _, level := range p.Levels {
		highest = max(highest, level)
	}
	return highest
}

// refusing says why the profile refuses or not, as part of a sentence.
func (p *Profile) refusing() string {
	if p.CanRefuse() {
		return "the profile can refuse"
	}
	return "nothing in the profile can be refused"
}
