package userservice

import (
	"context"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate/account"
)

// faultTarget implements injector.Service: the service's processes, and what a kill needs to know to hit
// them at work.
type faultTarget struct {
	process.Selection
	*sut.Env
	service  *service
	evidence *evidence
	drain    *drain
}

// Committed implements injector.Service.
func (t faultTarget) Committed(ctx context.Context) (offsets map[int32]int64, commits bool, err error) {
	p, err := t.drain.timer(ctx)
	return p.Committed, p.Commits, err
}

// resultPoll is how often InHand checks whether the watcher has read the service's results again.
const resultPoll = 10 * time.Millisecond

// InHand implements injector.Service. Deliveries that the proxy has seen unacked are proof enough. Without any, the
// service holds the unfinished messages that wait neither in the work queue nor for a retry. The confirmed messages
// are counted first and the finished ones last, so that whatever changes meanwhile lowers the result.
func (t faultTarget) InHand(ctx context.Context) (int, error) {
	since := time.Now()
	unacked := t.evidence.exactUnacked()[t.Plan.Work]
	before := t.evidence.wiring.Messages.Counts()
	if t.Plan.Transient { // the work queue may have a new name
		unacked = 0
		for _, n := range t.evidence.exactUnacked() {
			unacked += n
		}
	}
	if t.service.producer != nil {
		return unacked + t.service.producer.InHand(), nil
	}
	if t.evidence.unchecked() || t.Unobserved || unacked > 0 {
		return unacked, nil
	}
	waiting, err := t.undelivered(ctx)
	if err != nil {
		return 0, err
	}
	for !t.evidence.watcher.Load().PolledSince(since) {
		if !broker.Wait(ctx, resultPoll) {
			return 0, ctx.Err()
		}
	}
	after := t.evidence.wiring.Messages.Counts()
	unfinished := int(before.Confirmed - before.Repeated - after.Applied - after.Parked)
	return max(0, unfinished-waiting-t.evidence.view().RetryDebt), nil
}

// undelivered returns the number of messages that the broker has not handed to the service. Kafka
// does not know what a consumer has fetched, so there it is 0.
func (t faultTarget) undelivered(ctx context.Context) (int, error) {
	if t.evidence.vhost != nil {
		snapshot, err := t.evidence.vhost.Poll(ctx, time.Minute)
		ready := 0
		for _, q := range snapshot {
			if q.Role == account.InWork {
				ready += q.Ready
			}
		}
		return ready, err
	}
	depth, err := t.Namespace.Depth(ctx, t.Plan.Work)
	namespace, timed := t.Namespace.(admin.Timed)
	if err != nil || !timed {
		return depth.Ready, err
	}
	p, err := namespace.Progress(ctx, t.Plan.Work)
	if p.Commits {
		return 0, err
	}
	return max(0, depth.Ready-p.Hidden), err
}

func hasFault(p *profile.Profile, kinds ...string) bool {
	return slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

func hasBrokerFault(p *profile.Profile) bool {
	return slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return strings.HasPrefix(f.Kind, "broker.") })
}
