package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/sut/process"
	"spillway/internal/validate/account"
)

// faultTarget implements injector.Service: the service's processes, and what a kill needs to know to hit
// them at work.
type faultTarget struct {
	process.Selection
	system *System
}

// Committed implements injector.Service.
func (t faultTarget) Committed(ctx context.Context) (offsets map[int32]int64, commits bool, err error) {
	p, err := t.system.timer(ctx)
	return p.Committed, p.Commits, err
}

// resultPoll is how often InHand checks whether the watcher has read the service's results again.
const resultPoll = 10 * time.Millisecond

// InHand implements injector.Service. Deliveries that the proxy has seen unacked are proof enough.
// Otherwise it counts the messages before it asks the broker and reads the results, so that whatever
// changes meanwhile lowers the count.
func (t faultTarget) InHand(ctx context.Context) (int, error) {
	u := t.system
	since := time.Now()
	unacked := u.exactUnacked()[u.Plan.Work]
	before := u.wiring.Messages.Counts()
	if u.Plan.Transient { // the work queue may have a new name
		unacked = 0
		for _, n := range u.exactUnacked() {
			unacked += n
		}
	}
	if u.producer != nil {
		return unacked + u.producer.InHand(), nil
	}
	if u.unchecked() || u.Unobserved || unacked > 0 {
		return unacked, nil
	}
	waiting, err := u.undelivered(ctx)
	if err != nil {
		return 0, err
	}
	for !u.watcher.Load().PolledSince(since) {
		if !broker.Wait(ctx, resultPoll) {
			return 0, ctx.Err()
		}
	}
	after := u.wiring.Messages.Counts()
	return max(0, int(before.Confirmed-before.Repeated-after.Applied-after.Parked)-waiting-u.view().RetryDebt), nil
}

// undelivered returns the number of messages that the broker has not handed to the service. Kafka
// does not know what a consumer has fetched, so there it is 0.
func (u *System) undelivered(ctx context.Context) (int, error) {
	if u.vhost != nil {
		snapshot, err := u.vhost.Poll(ctx, time.Minute)
		ready := 0
		for _, q := range snapshot {
			if q.Role == account.InWork {
				ready += q.Ready
			}
		}
		return ready, err
	}
	depth, err := u.Namespace.Depth(ctx, u.Plan.Work)
	namespace, timed := u.Namespace.(admin.Timed)
	if err != nil || !timed {
		return depth.Ready, err
	}
	p, err := namespace.Progress(ctx, u.Plan.Work)
	if p.Commits {
		return 0, err
	}
	return max(0, depth.Ready-p.Hidden), err
}
