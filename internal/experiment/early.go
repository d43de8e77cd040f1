package experiment

import (
	"context"
	"encoding/json"
	"runtime"

	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// saveWhenInterrupted saves what is known as soon as ctx ends: drain and audit take longer than `docker stop` (10 s) or Kubernetes (30 s)
// wait before they kill. The whole result takes its place. Call the function that it returns when the run has come to its end.
func (r *run) saveWhenInterrupted(ctx context.Context) (finish func()) {
	saved := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(saved)
		if r.nothingOffered() { // a result of nothing must not take the place of an earlier one
			return
		}
		r.monitor.Flush()
		if err := r.saveResult(r.soFar()); err != nil {
			r.say("what is known so far could not be saved: %v", err) // the end tries again
		}
	})
	return func() {
		if !stop() {
			<-saved
		}
	}
}

func (r *run) nothingOffered() bool { return r.ledger.Counts().Offered == 0 }

// soFar is a result from events alone, without what only the servers and the end of the run can tell. Everything that it reads may be read
// while the run goes on.
func (r *run) soFar() *result.Result {
	now, c := r.base.Now(), r.ledger.Counts()
	ignored := c.Handled[event.Ignored]
	effective, _ := json.Marshal(r.o.Profile) // it can be: the run has begun
	id := r.identity()
	id.Instances = r.instances(c.Offered)
	res := &result.Result{
		Run: id, Profile: effective, Latency: r.monitor.LatencySummaries(),
		Environment: result.Environment{
			Host: r.usage.Host(), Broker: result.Broker{Product: r.product, Version: r.brokerAt}, Go: runtime.Version(), Colocated: r.colocated(),
		},
		Messages: result.Messages{
			Offered: c.Offered, Shed: c.Shed, Confirmed: c.Confirmed - c.Repeated, Returned: c.Returned, Nacked: c.Nacked, Unknown: c.Unknown,
			Publishes: c.Publishes, Republished: c.Republished, Delivered: c.Delivered, Redelivered: c.Redelivered, DuplicateDeliveries: c.Duplicates,
			RetriesScheduled: c.Retried, Applied: c.Applied, Refused: c.Refused, Ignored: ignored, Parked: c.Parked, ParkedByReason: byEveryReason(c.ParkedFor),
			NotAudited: max(0, c.Offered-c.Applied-c.Refused-ignored-c.Parked), RetriesPerMessage: byNumber(c.RetriesPerMessage),
		},
	}
	res.Phases = r.loadPhases(r.loadStart(), now)
	r.omitUnmeasured(res)
	f := &verdict.Findings{}
	f.Invalid(result.CodeInterrupted, "the run was interrupted, and killed before it had drained its queues and read what became of each message; "+
		"these are the figures of the moment of the interruption")
	f.Decide(res, true)
	res.Run.ExitCode = result.ExitInterrupted // whatever is known of it
	return res
}
