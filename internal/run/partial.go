package run

import (
	"context"
	"encoding/json"
	"runtime"

	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// saveWhenInterrupted saves a partial result as soon as ctx is done, because drain and audit can
// take longer than the grace period of `docker stop` (10 s) or Kubernetes (30 s). The complete
// result later replaces it. Call finish when the run ends: it prevents a later save, and waits for
// one in progress.
func (r *run) saveWhenInterrupted(ctx context.Context) (finish func()) {
	saved := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(saved)
		if r.nothingOffered() { // an empty result must not replace an earlier one
			return
		}
		r.monitor.Flush()
		if err := r.saveResult(r.partialResult()); err != nil {
			r.Logf("cannot save the partial result: %v", err) // the final save tries again
		}
	})

	return func() {
		if !stop() {
			<-saved
		}
	}
}

func (r *run) nothingOffered() bool { return r.ledger.Counts().Offered == 0 }

// partialResult builds a result from events alone, without the audit. It is safe to call while the
// run is in progress.
func (r *run) partialResult() *result.Result {
	now := r.clock.Now()
	c := r.ledger.Counts()
	ignored := c.Handled[event.Ignored]
	effective, _ := json.Marshal(r.Profile) // cannot fail for a profile that is running
	id := r.identity()
	id.Instances = r.instances(c.Offered)

	res := &result.Result{
		Run: id, Profile: effective, Latency: r.monitor.LatencySummaries(),
		Environment: result.Environment{
			Host: r.usage.Host(), Broker: result.Broker{Product: r.Product, Version: r.BrokerVersion}, Go: runtime.Version(), Colocated: r.colocated(),
		},
		Messages: result.Messages{
			Offered: c.Offered, Shed: c.Shed, Confirmed: c.Confirmed - c.Repeated, Returned: c.Returned, Nacked: c.Nacked, Unknown: c.Unknown,
			Publishes: c.Publishes, Republished: c.Republished, Delivered: c.Delivered, Redelivered: c.Redelivered, DuplicateDeliveries: c.Duplicates,
			RetriesScheduled: c.Retried, Applied: c.Applied, Refused: c.Refused, Ignored: ignored, Parked: c.Parked, ParkedByReason: byEveryReason(c.ParkedFor),
			NotAudited: max(0, c.Offered-c.Applied-c.Refused-ignored-c.Parked), RetriesPerMessage: byRetryCount(r.ledger.RetriesOfAll()),
		},
	}

	res.Phases = loadPhases(r.loadStart(), now)
	r.omitUnmeasured(res)
	res.Observed &^= result.SeeDuplicates // only the audit counts effects
	result.OmitUnobserved(res)
	f := &validate.Findings{}
	f.Invalid(result.CodeInterrupted, "the run was interrupted, and then killed before its drain and audit finished").
		WithDetail("these figures are from the time of the interrupt")
	f.Decide(res, true)

	for _, c := range validate.CheckRun(res, r.Profile) {
		if c.Status != result.CheckNotApplicable {
			c = c.With(result.CheckUnknown, "the run was not audited")
		}
		res.Checks = append(res.Checks, c)
	}
	return res
}
