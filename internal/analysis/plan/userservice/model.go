package userservice

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Model is what the runs, the profile and the user's statements show of a service.
type Model struct {
	profile    *profile.Profile  // the profile that the plan starts from
	runs       []plan.Throughput // the usable runs, all of that service on the same hardware
	excluded   []string          // the other runs, with the reasons
	unmeasured []string          // settings of the profile that no run had

	curve    capacityCurve
	attempts attemptModel
	retries  retryModel
	queues   queueModel
	outage   outageModel
}

const openOrdersKey = "load.aggregates.open"

// loadKeys are the profile keys in which the runs of one service may differ. For a plan that
// simulates retries, they may also differ in failureKeys.
var (
	loadKeys = []string{
		countKey, openOrdersKey, "seed", "faults", "drain",
		"load.rate", "load.duration", "load.warmup", "load.arrivals", "load.shape", "load.backlog",
	}
	failureKeys = []string{tiersKey, "retry", "topology.time_scale", "service.dependency.down", "service.dependency.busy"}
)

// Calibrate builds the model from the runs that measured the same service as the first. The request
// supplies the kind of outage, and what the user has stated. Errors wrap plan.ErrNoRun or ErrRequest.
func Calibrate(req *plan.Request, p *profile.Profile, runs []plan.Run) (*Model, error) {
	mayDiffer := loadKeys
	if req.Outage > 0 || req.HasTraffic() {
		mayDiffer = slices.Concat(loadKeys, failureKeys)
	}

	m := &Model{profile: p}
	for _, r := range runs {
		throughput := throughputOf(r)
		if why := cmp.Or(whyUnusable(throughput), whyIncomparable(throughput, m.runs, mayDiffer)); why != "" {
			m.excluded = append(m.excluded, r.Result.Run.ID+": "+why)
			continue
		}
		m.runs = append(m.runs, throughput)
	}

	if len(m.runs) == 0 {
		return nil, fmt.Errorf("%w: %s", plan.ErrNoRun, format.TruncatedList(m.excluded))
	}

	m.unmeasured = plan.DifferingKeys(p, m.runs[0].Profile, mayDiffer...)
	m.curve = calibrateCurve(p, m.runs, max(req.Rate, req.Peak))
	m.queues = calibrateQueues(m.runs)
	m.attempts = calibrateAttempts(req, p, m.runs)

	var err error
	if m.retries, err = calibrateRetries(req, p, m.runs); err != nil {
		return nil, err
	}

	m.outage, err = calibrateOutage(req, *m)
	return m, err
}

// whyUnusable returns why a run shows no throughput of a service, or "".
func whyUnusable(t plan.Throughput) string {
	switch {
	case !t.Profile.Service.Configured():
		return "it measured the built-in workers"
	case !t.Result.Measured() || t.Result.BrokeGuarantee():
		return "it is invalid, was interrupted, or broke a guarantee"
	case t.Result.LacksPercentiles():
		return plan.TooFewSamples
	case t.Result.CrashedUnderLoad():
		return "an instance crashed"
	case t.Result.HasFinding(result.CodeAutoAck) && result.OrZero(t.Result.Rates.Applied) == 0:
		return "under auto-ack, only its effects show how fast the service works; set service.done"
	case t.Rate == 0:
		return "it has no throughput"
	default:
		return ""
	}
}

// whyIncomparable returns why a run cannot be combined with those already used, or "".
func whyIncomparable(t plan.Throughput, used []plan.Throughput, mayDiffer []string) string {
	switch hardware := plan.HardwareOf(t.Result); {
	case len(used) == 0:
		return ""
	case slices.ContainsFunc(used, func(other plan.Throughput) bool { return other.Result.Run.ID == t.Result.Run.ID }):
		return "it is a duplicate, and counts once"
	case hardware != plan.HardwareOf(used[0].Result):
		return fmt.Sprintf("it ran on other hardware or servers (%s)", hardware)
	}

	if keys := plan.DifferingKeys(t.Profile, used[0].Profile, mayDiffer...); len(keys) > 0 {
		return "it differs from the first run in " + format.TruncatedList(keys)
	}
	return ""
}

// fastestRun returns the run with the highest throughput. Periodic work of the service, such as
// polling, distorts its costs per message the least.
func (m *Model) fastestRun() plan.Run {
	return slices.MaxFunc(m.runs, func(a, b plan.Throughput) int { return cmp.Compare(a.Rate, b.Rate) }).Run
}

// workQueueConsumer returns what the first run saw of the consumers of the work queue, or nil.
func (m *Model) workQueueConsumer() *result.ServiceConsumer { return consumerOf(m.runs[0].Run) }

// consumerOf returns what a run saw of the consumers of the work queue, or nil.
func consumerOf(r plan.Run) *result.ServiceConsumer {
	if s := r.Result.Service; s != nil {
		if i := slices.IndexFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Queue == r.Profile.Service.Queue }); i >= 0 {
			return &s.Consumers[i]
		}
	}
	return nil
}

// totalPrefetch returns the prefetch of n instances together, or 0 if it is unlimited or unknown.
func (m *Model) totalPrefetch(n int) int {
	if c := m.workQueueConsumer(); c != nil && !c.AutoAck {
		return n * c.Prefetch
	}
	return 0
}

// retriesAtBroker reports whether the runs show that retries may wait at the broker.
func (m *Model) retriesAtBroker() bool {
	return len(m.queues.retry) > 0 || slices.ContainsFunc(m.runs, func(t plan.Throughput) bool { return retriesWaitedAtBroker(t.Run) })
}

// hasPartitions reports whether the service is a Kafka consumer group, in which a partition has one
// consumer.
func (m *Model) hasPartitions() bool { return m.profile.IsConsumerGroup() }

// bestCapacity returns an upper bound for the capacity of n instances. If no run saturated the
// service, that is the rate at which they would work on all prefetched messages at once.
func (m *Model) bestCapacity(n int) float64 {
	if m.curve.anySaturated() {
		return (1 + m.curve.noise) * m.curve.capacityOf(n)
	}
	prefetch := cmp.Or(m.totalPrefetch(n), maxSimulatedPrefetch)
	return max(m.curve.capacityOf(n), float64(prefetch)/m.attempts.successTime.Seconds())
}
