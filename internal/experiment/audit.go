package experiment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/result"
)

// auditTimeout bounds the reading of the truth of so many messages. The database gives ten million rows a minute, and this is five times that, beside
// what a busy server takes to answer at all.
func auditTimeout(messages int64) time.Duration {
	const atLeast, each = 5 * time.Minute, 30 * time.Microsecond
	return atLeast + time.Duration(messages)*each
}

// audit reads what the servers really hold and makes the account of it. It runs after every worker has stopped and before
// anything is removed, also after an interruption.
func (r *run) audit() {
	r.monitor.Enter(part.PhaseAudit)
	start := r.base.Now()
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout(r.ledger.Span()))
	defer cancel()
	truth := ledger.NewTruth(r.ledger.Span())
	r.system().readDatabase(ctx, r, truth)
	for _, p := range r.parts {
		if err := p.Audit(ctx, truth); err != nil {
			truth.Unaudited(err.Error())
		}
	}
	for _, what := range r.site.NotAudited() {
		truth.Unaudited(what)
	}
	r.on = r.environment() // the last messages may still be on their way from one queue to the next
	r.system().readQueues(ctx, r, truth)
	r.Account = r.ledger.Account(truth)
	r.parts = append(r.parts, &brokerReport{broker: r.broker, profile: r.o.Profile})
	r.Exceptions = r.ledger.Exceptions(truth, r.Account)
	r.phases = append(r.phases, phase(part.PhaseAudit, start, r.base.Now()))
}

// noteStillness tells the broker's driver that nothing goes from one queue to another any more, where that is so: the workers have stopped, and
// no delay is under way. The database is read in the time that the last messages may need.
func (r *run) noteStillness(ctx context.Context) {
	site, moves := r.site.(admin.Mover)
	if !moves || !r.Drained {
		return
	}
	ready, err := r.readyDepths(ctx)
	for _, tier := range r.plan.TierQueues() {
		if err != nil || ready[tier.Queue] > 0 {
			return
		}
	}
	site.Still(time.Now())
}

// effectReader is a part that reads the effects with the audit.
type effectReader interface{ Effect(e postgres.EffectRow) }

// readInbox reads claims, then effects: an effect that commits between the two shows as one whose claim was not seen,
// never as a claim without its effect.
func (r *run) readInbox(ctx context.Context, truth *ledger.Truth) {
	var readers []effectReader
	for _, p := range r.parts {
		if reads, ok := p.(effectReader); ok {
			readers = append(readers, reads)
		}
	}
	err := r.awaitDatabase(ctx)
	if err == nil {
		err = r.db.Claims(ctx, func(seq int64) error {
			truth.Claimed(seq)
			return nil
		})
	}
	if err == nil {
		err = r.db.Effects(ctx, func(e postgres.EffectRow) error {
			truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))
			truth.Ignored(e.Seq, int64(e.Ignored))
			for _, reads := range readers {
				reads.Effect(e)
			}
			return nil
		})
	}
	if err == nil {
		r.Commits, err = r.db.Commits(ctx)
	}
	switch {
	case errors.Is(err, errNoDatabase):
		truth.Unaudited(err.Error())
	case err != nil:
		truth.UnreadDatabase(err.Error())
	}
}

// databaseTimeout bounds the wait for a database that was just healed, or is being healed by others.
const databaseTimeout = 30 * time.Second

func (r *run) awaitDatabase(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, databaseTimeout)
	defer cancel()
	for {
		err := r.db.Ping(ctx)
		if err == nil || errors.Is(err, errNoDatabase) || !broker.Wait(ctx, drainPollLong) {
			return err
		}
	}
}

// readBroker reads the ids lying in every queue. Queues are read together, since an expiring retry moves meanwhile.
func (r *run) readBroker(ctx context.Context, truth *ledger.Truth) {
	reading := &queueReading{run: r, truth: truth, noted: map[string]int{}}
	contents, err := r.site.Read(ctx, r.plan.QueueNames(), reading.missing)
	if errors.Is(err, admin.ErrIncomplete) {
		truth.Silent(err.Error())
	} else if err != nil {
		truth.Unaudited(fmt.Sprintf("the queues: %v", err))
		return
	}
	reading.note(contents.Found)
	truth.Kept(contents.Kept)
	truth.QueuesRead()
	for _, p := range r.parts {
		if reads, ok := p.(eventReader); ok {
			r.readEvents(contents.Found, reads, truth)
		}
	}
}

// eventReader is the part that knows which events of the service under test must lie in their queue.
type eventReader interface {
	Stored(run, messageID string, truth *ledger.Truth)
	QueueRead()
}

func (r *run) readEvents(lying map[string][]admin.Stored, reads eventReader, truth *ledger.Truth) {
	for _, m := range lying[r.plan.EventsQueue] {
		reads.Stored(m.Run, m.MessageID, truth)
	}
	reads.QueueRead()
}

func (r *run) placeOf(queue string) ledger.Place {
	switch {
	case slices.Contains(r.plan.WorkQueues(), queue):
		return ledger.InWork
	case queue == r.plan.Parking:
		return ledger.InParking
	default:
		return ledger.InTier
	}
}

// queueReading is the audit's look at the queues.
type queueReading struct {
	run   *run
	truth *ledger.Truth
	noted map[string]int // by queue, of how many messages the truth knows
}

// note tells the truth of what is new.
func (r *queueReading) note(found map[string][]admin.Stored) {
	for queue, messages := range found {
		if queue == r.run.plan.EventsQueue {
			continue
		}
		where := r.run.placeOf(queue)
		for _, m := range messages[r.noted[queue]:] {
			r.truth.StoredIn(queue, m.Sequence(r.run.o.RunID), where)
		}
		r.noted[queue] = len(messages)
	}
	r.run.ledger.Expired(r.run.base.Now(), r.truth.Expirable)
}

// missing reports whether messages are wanted still.
func (r *queueReading) missing(found map[string][]admin.Stored) bool {
	r.note(found)
	account := r.run.ledger.Account(r.truth)
	return account.Absent > 0
}

// queuesAtEnd returns where the parked and queued messages are; nil if that is unknown.
func (r *run) queuesAtEnd() []result.QueueAtEnd {
	a := &r.Account
	counts := a.Queues
	if r.plan.InUse && a.Queued == 0 && a.Parked > 0 { // of a running service, only the parking queue is known
		counts = []ledger.QueueCount{{Name: r.plan.Parking, Role: ledger.InParking, Messages: a.Parked}}
	}
	if counts == nil || r.o.Unobserved {
		return nil
	}
	roles := [...]string{ledger.InWork: result.RoleWork, ledger.InTier: result.RoleRetry, ledger.InParking: result.RoleParking}
	queues := make([]result.QueueAtEnd, len(counts))
	for i, c := range counts {
		queues[i] = result.QueueAtEnd{Name: c.Name, Role: roles[c.Role], Messages: c.Messages}
	}
	return queues
}

// left tells where the run's messages are.
func (r *run) left() Left {
	l := Left{Vhost: r.site.Scope(), Parking: r.plan.Parking, Schema: r.db.Schema()}
	for _, name := range r.plan.QueueNames() {
		if name != r.plan.EventsQueue {
			l.Queues = append(l.Queues, name)
		}
	}
	l.Record = r.calls.Record()
	return l
}
