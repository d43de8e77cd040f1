package servicemodel

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Model is what the runs, the profile and the user's statements show of a service.
type Model struct {
	Profile    *profile.Profile   // the profile that the plan starts from
	Runs       []model.Throughput // the usable runs, all of that service on the same hardware
	Excluded   []string           // the other runs, with the reasons
	Unmeasured []string           // settings of the profile that no run had

	Curve    Curve
	Attempts attemptModel
	Retries  retryModel
	Queues   queueModel
	Outage   outageModel

	HasNewRetries bool // Outage has those of WithRetries, and not the service's own
}

// OpenOrdersKey is the key for the number of orders whose events are interleaved.
const OpenOrdersKey = "load.aggregates.open"

// loadKeys are the profile keys in which the runs of one service may differ. For a plan that
// simulates retries, they may also differ in failureKeys.
var (
	loadKeys = []string{
		model.InstancesKey, OpenOrdersKey, "seed", "faults", "drain",
		"load.rate", "load.duration", "load.warmup", "load.arrivals", "load.shape", "load.backlog",
	}
	failureKeys = []string{model.TiersKey, "retry", "topology.time_scale", "service.dependency.down", "service.dependency.busy"}
)

// Calibrate builds the model from the runs that measured the same service as the first. The request
// supplies the kind of outage, and what the user has stated. Errors wrap model.ErrNoRun or ErrRequest.
func Calibrate(req *model.Scenario, p *profile.Profile, runs []model.Run) (*Model, error) {
	mayDiffer := loadKeys
	if req.Outage > 0 || req.HasTraffic() {
		mayDiffer = slices.Concat(loadKeys, failureKeys)
	}

	m := &Model{Profile: p}
	for _, r := range runs {
		throughput := throughputOf(r)
		if why := cmp.Or(whyUnusable(throughput), whyIncomparable(throughput, m.Runs, mayDiffer)); why != "" {
			m.Excluded = append(m.Excluded, r.Result.Run.ID+": "+why)
			continue
		}
		m.Runs = append(m.Runs, throughput)
	}

	if len(m.Runs) == 0 {
		return nil, fmt.Errorf("%w: %s", model.ErrNoRun, format.TruncatedList(m.Excluded))
	}

	m.Unmeasured = model.DifferingKeys(p, m.Runs[0].Profile, mayDiffer...)
	m.Curve = calibrateCurve(p, m.Runs, max(req.Rate, req.Peak))
	m.Queues = calibrateQueues(m.Runs)
	m.Attempts = calibrateAttempts(req, p, m.Runs)

	var err error
	if m.Retries, err = calibrateRetries(req, p, m.Runs); err != nil {
		return nil, err
	}

	m.Outage, err = calibrateOutage(req, *m)
	return m, err
}

// whyUnusable returns why a run shows no throughput of a service, or "".
func whyUnusable(t model.Throughput) string {
	switch {
	case !t.Profile.Service.Configured():
		return "it measured the built-in workers"
	case !t.Result.Measured() || t.Result.BrokeGuarantee():
		return "it is invalid, was interrupted, or broke a guarantee"
	case t.Result.LacksPercentiles():
		return model.TooFewSamples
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
func whyIncomparable(t model.Throughput, used []model.Throughput, mayDiffer []string) string {
	switch hardware := model.HardwareOf(t.Result); {
	case len(used) == 0:
		return ""
	case slices.ContainsFunc(used, func(other model.Throughput) bool { return other.Result.Run.ID == t.Result.Run.ID }):
		return "it is a duplicate, and counts once"
	case hardware != model.HardwareOf(used[0].Result):
		return fmt.Sprintf("it ran on other hardware or servers (%s)", hardware)
	}

	if keys := model.DifferingKeys(t.Profile, used[0].Profile, mayDiffer...); len(keys) > 0 {
		return "it differs from the first run in " + format.TruncatedList(keys)
	}
	return ""
}

// FastestRun returns the run with the highest throughput. Periodic work of the service, such as
// polling, distorts its costs per message the least.
func (m *Model) FastestRun() model.Run {
	return slices.MaxFunc(m.Runs, func(a, b model.Throughput) int { return cmp.Compare(a.Rate, b.Rate) }).Run
}

// WorkQueueConsumer returns what the first run saw of the consumers of the work queue, or nil.
func (m *Model) WorkQueueConsumer() *result.ServiceConsumer { return consumerOf(m.Runs[0].Run) }

// consumerOf returns what a run saw of the consumers of the work queue, or nil.
func consumerOf(r model.Run) *result.ServiceConsumer {
	if s := r.Result.Service; s != nil {
		if i := slices.IndexFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Queue == r.Profile.Service.Queue }); i >= 0 {
			return &s.Consumers[i]
		}
	}
	return nil
}

// totalPrefetch returns the prefetch of n instances together, or 0 if it is unlimited or unknown.
func (m *Model) totalPrefetch(n int) int {
	if c := m.WorkQueueConsumer(); c != nil && !c.AutoAck {
		return n * c.Prefetch
	}
	return 0
}

// RetriesAtBroker reports whether the runs show that retries may wait at the broker.
func (m *Model) RetriesAtBroker() bool {
	return len(m.Queues.Retry) > 0 || slices.ContainsFunc(m.Runs, func(t model.Throughput) bool { return RetriesWaitedAtBroker(t.Run) })
}

// HasPartitions reports whether the service is a Kafka consumer group, in which a partition has one
// consumer.
func (m *Model) HasPartitions() bool { return m.Profile.IsConsumerGroup() }

// BestCapacity returns an upper bound for the capacity of n instances. If no run saturated the
// service, that is the rate at which they would work on all prefetched messages at once.
func (m *Model) BestCapacity(n int) float64 {
	if m.Curve.AnySaturated() {
		return (1 + m.Curve.Noise) * m.Curve.CapacityOf(n)
	}
	prefetch := cmp.Or(m.totalPrefetch(n), maxSimulatedPrefetch)
	return max(m.Curve.CapacityOf(n), float64(prefetch)/m.Attempts.SuccessTime.Seconds())
}

// WithoutRateOf returns the model with a curve that ignores a run, or nil if there is no other.
func (m *Model) WithoutRateOf(run *model.Throughput) *Model {
	others := slices.DeleteFunc(slices.Clone(m.Runs), func(t model.Throughput) bool { return t.Result == run.Result })
	if len(others) == 0 {
		return nil
	}
	without := *m
	without.Curve = calibrateCurve(m.Profile, others, run.Rate)
	without.Curve.Measured = m.Curve.Measured
	return &without
}

// WithLinearGainUpTo returns a model with an optimistic point for n instances: each is as fast as an instance of the
// next smaller run, but together they do not exceed the ceiling.
func (m *Model) WithLinearGainUpTo(n int) *Model {
	c := m.Curve
	row := c.Rows[0]
	for _, smaller := range c.Rows {
		if smaller.Count < c.BusyInstances(n) {
			row = smaller
		}
	}

	row.RatePerSecond = RatePerInstance(row) * float64(c.BusyInstances(n))
	row.RatePerSecond = min(row.RatePerSecond, cmp.Or(c.Ceiling.Rate, row.RatePerSecond))
	row.Count = c.BusyInstances(n)
	raised := *m
	raised.Curve.Rows = withRow(slices.Clone(c.Rows), row)
	return &raised
}
