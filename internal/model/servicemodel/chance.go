package servicemodel

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/loadgen/arrival"
)

// This file calculates the effects of chance failures and random arrivals. A simulation has too few
// messages to show them.

// outcomeByChance returns the age of the oldest message among those that fail repeatedly. It also
// returns how many messages use up attempts in the outage, and are then parked by a chance failure.
// Each retry waits in the work queue again, for as long as the samples show.
func outcomeByChance(s Episode, samples []sim.Step) (age, parked float64) {
	if s.FailShare == 0 || len(s.Retries.Delays) == 0 {
		return 0, 0
	}

	var outcomes []cohortOutcome
	times := cohortTimes(s)
	for i, due := range times[:len(times)-1] {
		outcomes = followCohort(outcomes, s, samples, due, s.Traffic.Before(times[i+1])-s.Traffic.Before(due))
	}

	// The oldest age is the highest that one message is expected to reach or, in the worst case, 0.01 messages.
	threshold := 1.0
	if s.WorstCase {
		threshold = model.BadLuck
	}
	slices.SortFunc(outcomes, func(a, b cohortOutcome) int { return cmp.Compare(b.age, a.age) })

	older := 0.0
	for _, outcome := range outcomes {
		if older < threshold {
			age = outcome.age
		}
		older += outcome.messages
		if outcome.parkedAfterOutage {
			parked += outcome.messages
		}
	}

	if parked < threshold {
		return age, 0
	}
	return age, math.Ceil(parked)
}

// cohortOutcome is one way in which messages that arrived together end. It has their age when they
// are handled or parked, and the expected number of such messages.
type cohortOutcome struct {
	age, messages     float64
	parkedAfterOutage bool
}

// cohortTimes returns the boundaries of the cohorts: the intervals whose messages are treated as
// arriving together. The cohorts are shorter during the outage.
func cohortTimes(s Episode) (times []float64) {
	const cohorts, cohortsInOutage = 400, 100
	for i := range cohorts + 1 {
		times = append(times, s.Traffic.End()*float64(i)/cohorts)
	}
	for i := 0; i <= cohortsInOutage && s.Outage.For > 0; i++ {
		times = append(times, s.Outage.From+s.Outage.For*float64(i)/cohortsInOutage)
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// followCohort follows a number of messages that are due together through their attempts, and
// appends an outcome for each attempt at which some of them end.
func followCohort(outcomes []cohortOutcome, s Episode, samples []sim.Step, due, messages float64) []cohortOutcome {
	const negligible = 1e-7
	var failedInOutage, failedByChance bool
	at := due
	for attempt := 1; messages > negligible; attempt++ {
		at = deliveredAt(samples, at)
		if at >= s.Outage.From && at < s.Outage.End() {
			failedInOutage = true
		} else {
			outcomes = append(outcomes, cohortOutcome{age: at - due, messages: messages * (1 - s.FailShare)})
			messages *= s.FailShare
			failedByChance = true
		}

		if attempt >= s.Retries.Attempts {
			return append(outcomes, cohortOutcome{at - due, messages, failedInOutage && failedByChance})
		}

		at += s.Retries.DelayAfter(attempt).Seconds()
	}

	return outcomes
}

// deliveredAt returns when a message that enters the work queue at queuedAt is delivered, in
// seconds.
func deliveredAt(samples []sim.Step, queuedAt float64) float64 {
	i := sort.Search(len(samples), func(i int) bool { return (samples[i].At - samples[i].WorkAge).Seconds() >= queuedAt })
	if i == len(samples) {
		return queuedAt
	}
	return queuedAt + samples[i].WorkAge.Seconds()
}

// RetryingAfter returns the mean number of messages that wait at the peak after that many chance
// failures (Little's law).
func (s *Episode) RetryingAfter(failures int) float64 {
	if failures >= s.Retries.Attempts {
		return 0
	}
	return s.Peak * math.Pow(s.FailShare, float64(failures)) * s.Retries.DelayAfter(failures).Seconds()
}

// mostRetrying returns the most messages that wait in a delay, in an outage or by chance.
func (p *Prediction) mostRetrying(delay time.Duration) float64 {
	const deviations = 3
	var mean float64
	for i, other := range p.Episode.Retries.Delays {
		if other == delay {
			mean += p.Episode.RetryingAfter(i + 1)
		}
	}
	return max(float64(p.retrying[delay])*p.BundleSize, mean+deviations*math.Sqrt(mean))
}

// waitBySlowMessages returns the seconds that varying handler times add to the oldest age in the worst case. It is the
// larger of two effects: the extra time of the slowest message, assuming lognormal times, and three standard
// deviations of the time to drain the backlog.
func waitBySlowMessages(m *Model, s Episode, backlog float64) float64 {
	const deviations = 3
	if !s.WorstCase || m.Curve.timeVariance == 0 {
		return 0
	}
	sigma := math.Sqrt(math.Log1p(m.Curve.timeVariance)) // standard deviation of the logarithm of a handler's time
	// The largest of n normal values lies about √(2 ln n) standard deviations above their mean.
	rarest := math.Sqrt(2 * math.Log(max(1, s.Traffic.Messages())/model.BadLuck))
	mean := max(m.Attempts.Latency, 1/RatePerInstance(m.Curve.Rows[0]))
	slowest := mean * math.Exp(sigma*rarest-sigma*sigma/2)
	return max(slowest-m.Attempts.Latency, deviations*math.Sqrt(m.Curve.timeVariance*backlog)/s.Capacity)
}

// waitByRandomArrivals returns the longest wait that random arrivals add at the peak. Well below
// the capacity, waits have an exponential tail (Kingman's heavy-traffic approximation). Near it,
// the backlog is a random walk.
func waitByRandomArrivals(m *Model, s Episode) float64 {
	if s.Arrivals != arrival.Poisson && !m.HasPartitions() { // keys make even arrivals random in each partition
		return 0
	}

	const deviations = 3
	queues := 1.0
	if m.HasPartitions() { // each instance has a queue of its own
		queues = max(1, s.Capacity/RatePerInstance(m.Curve.Rows[0]))
	}

	messages := s.Traffic.Before(s.Until)
	wait := deviations * math.Sqrt(messages*queues) / s.Capacity
	if s.Peak < s.Capacity {
		wait = min(wait, queues*math.Log(max(math.E, messages))/(s.Capacity-s.Peak))
	}
	return wait
}

// MostRetriesIn returns the retries of the unluckiest message: those that the outage causes, and then chance failures
// in a row. If 1 % of 5,000 messages fail, 50 fail once, 0.5 twice and 0.005 three times. The last is below
// model.BadLuck, so chance adds two retries.
func MostRetriesIn(episode Episode) (retries int) {
	if episode.Outage.For > 0 {
		retries = episode.Retries.FailuresIn(model.Seconds(episode.Outage.For))
	}
	failing := episode.Traffic.Messages() * episode.FailShare
	for failing >= model.BadLuck && retries < episode.Retries.Attempts {
		retries++
		failing *= episode.FailShare
	}
	return min(retries, episode.Retries.Attempts-1)
}
