package plan

import (
	"cmp"
	"math"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file puts the misses of a model into words, for the keys of a plan that hold a sentence.

// MissTexts returns MissText for each miss.
func MissTexts(misses []model.Miss) []string {
	texts := []string{}
	for i := range misses {
		texts = append(texts, MissText(&misses[i]))
	}
	return texts
}

// MissText says what a prediction misses.
func MissText(m *model.Miss) string {
	switch m.Kind {
	case model.MissedObjective:
		return objectiveText(m.Outcome, "expected")
	case model.SlowDrain:
		if math.IsInf(m.Figure, 1) {
			return "the backlog has not drained when the load ends"
		}
		return "the backlog drains in " + result.DurationText(m.Figure) + ", not within " + result.DurationText(m.Limit)
	case model.Overloaded:
		return "the queue grows without bound: the limit of " + m.Subject + " is " + format.Rate(m.Limit)
	case model.OverloadedInPeak:
		return "the queue grows too fast in the peak: the limit of " + m.Subject + " is " + format.Rate(m.Limit)
	case model.FallsBehind:
		return "the instances do not keep up with " + format.Rate(m.Figure)
	case model.HighUtilisation:
		return "utilization is " + format.Percent(m.Figure) + ", above " + format.Percent(m.Limit)
	case model.PublishersBehind:
		return "the publishers fall behind: the limit of " + m.Setting + " is " + format.Rate(m.Limit) + "; raise it, or load.publishers"
	case model.ParksValid:
		return ParkedText(m)
	case model.ParksHopeless:
		return result.Joined(" of ", "every message", m.Class) + " is parked, with any number of attempts: " + parkingText(m)
	case model.LeavesQueued:
		return "messages are still queued " + result.DurationText(m.Limit) + " after the load has ended"
	case model.NoWorkerLeft:
		return "nothing is handled once " + format.Count(m.Figure) + " of " + format.Count(m.Limit) + " are lost"
	case model.NeverRecovers:
		return "throughput does not recover after the outage while the load lasts"
	default:
		return serverLimitText(m)
	}
}

// serverLimitText describes a miss of a limit that the broker or the database sets.
func serverLimitText(m *model.Miss) string {
	count := format.Count(m.Figure)
	duration := result.DurationText(m.Figure)
	timeout := result.DurationText(m.Limit)

	switch m.Kind {
	case model.HeldTooLong:
		return "a delivery can stay unacked for " + duration + " with " + m.Setting + ", and " + m.Subject + " is " + timeout
	case model.Overdue:
		return count + " deliveries stay unacked for longer than " + m.Subject + " of " + timeout
	case model.TooManyConnections:
		return "handlers open " + count + " database connections, too many for " + m.Setting + "; lower workers.connections, or the shared workers.pool_size"
	case model.TooManyInFlight:
		return count + " messages are in flight, waiting retries included, and Amazon SQS allows about " + format.Count(m.Limit)
	case model.Expires:
		return "messages expire at the work queue's TTL of " + format.RoundDuration(m.Limit) + ", since they would wait there for " + duration
	default:
		return "the work queue drops or refuses messages beyond its maximum length of " + format.Count(m.Limit) + ", since it would have " + count
	}
}

// ParkedText says how many messages run out of retries, and why.
func ParkedText(m *model.Miss) string {
	const parked = " parked after their last retry: "
	switch p := &m.Parking; {
	case p.InOutage > 0:
		return "the outage parks " + format.Count(p.InOutage) + " messages after their last retry: " + parkingText(m)
	case p.PerDay > 0:
		return "about " + format.Count(p.PerDay) + " valid messages a day are" + parked + parkingText(m)
	default:
		return format.Share(p.Share) + " of the messages are" + parked + parkingText(m)
	}
}

func parkingText(m *model.Miss) string {
	switch p := &m.Parking; p.Reason {
	case model.ByQuota:
		return "calls exceed workers.service.quota; set workers.rate_limit to it"
	case model.ByTimeout:
		return "handlers exceed " + m.Setting
	case model.ByPoisonedBatch:
		return "a permanent failure fails its whole batch; set workers.batch.on_failure=each"
	case model.ByTokens:
		return "retry.tokens allows too few retries"
	case model.ByAge:
		return "they are older than " + m.Setting
	case model.ByFailure:
		return "every call fails"
	default:
		return p.Retries.String() + " add up to " + result.DurationText(p.Survives.Seconds())
	}
}

// MeasuredMisses describes the objectives that a run has missed.
func MeasuredMisses(outcomes []result.ThresholdOutcome) []string {
	return missedTexts(outcomes, "measured")
}

func missedTexts(outcomes []result.ThresholdOutcome, source string) (texts []string) {
	for _, o := range outcomes {
		if o.IsMissed() {
			texts = append(texts, objectiveText(o, source))
		}
	}
	return texts
}

func objectiveText(o result.ThresholdOutcome, source string) string {
	return profile.WithShortNames(o.Expression) + " is missed: " + source + " " + cmp.Or(o.Text(), "no value")
}

// IgnoredText names the settings that are not modelled.
func IgnoredText(settings []string) string { return "the plan ignores " + strings.Join(settings, ", ") }

// DelaysReason says why a plan recommends other retry delays.
func DelaysReason(areLonger bool) string {
	if areLonger {
		return "the closest to the current delays that meet every objective, and keep the retry storm small"
	}
	return "the closest to the current delays that meet every objective"
}
