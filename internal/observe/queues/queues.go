// Package queues watches the queues of a user's service. A [Vhost] finds them and their roles, such as retry
// or parking, and [Queues] polls their depths.
//
// To peek is to receive a queue's messages and requeue them. The plan (topology.Plan) has the queues that are known
// before the load. roles.go decides the role of each of a service's queues.
package queues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Queues is the part of a run that polls the queues of the user's service. It reports how many
// messages are ready, unacked and parked. It identifies the parked ones only if peeking does not
// raise their delivery count.
type Queues struct {
	lifecycle.None

	cfg     Config
	polling lifecycle.Background
	parking parking
}

// Config configures Queues.
type Config struct {
	Run       string
	Plan      *topology.Plan
	Base      *event.Clock
	Observer  event.WorkObserver
	SetDepths func(at time.Duration, depths ledger.QueueDepths) // receives the queue depths
	Stats     QueueStats
	Vhost     *Vhost // nil if the service was already running; then only the plan's queues are watched

	Peek         func(ctx context.Context, queue string) ([]admin.Stored, error) // see admin.Peeker; nil if a peek counts as a delivery
	ParkedBefore int                                                             // depth of the parking queue before the run
}

// QueueStats is the part of admin.Namespace that reports on queues.
type QueueStats interface {
	Depth(ctx context.Context, queue string) (admin.Depth, error)
	Unacked(ctx context.Context, queue string) (int, error)
}

// New returns a Queues. Polling begins with Start.
func New(cfg Config) *Queues {
	cfg.SetDepths(0, ledger.QueueDepths{}) // so that retry queues are not assumed empty before the first poll
	if cfg.Vhost != nil && cfg.Peek != nil {
		cfg.Peek = cfg.Vhost.Peek // so that it does not mistake the peek for a consumer of the service
	}
	return &Queues{cfg: cfg, parking: parking{run: cfg.Run, queue: cfg.Plan.Parking, peek: cfg.Peek, seen: cfg.ParkedBefore, reported: map[int64]struct{}{}}}
}

// Observe implements wiretap.Observer.
func (q *Queues) Observe(e *wiretap.Event) {
	if q.cfg.Vhost != nil {
		q.cfg.Vhost.Observe(e)
	}
}

// queuesInterval is the least pause between two polls.
const queuesInterval = time.Second

// pauseAfter returns the pause after a poll, which hundreds of queues can make slow. After a poll of 0.5 s,
// completion.PauseAfter gives 4.5 s, and this a third of that.
func pauseAfter(took time.Duration) time.Duration {
	return max(queuesInterval, completion.PauseAfter(took)/3)
}

// Start implements lifecycle.Part.
func (q *Queues) Start(hardStopCtx context.Context) error {
	q.polling.Start(hardStopCtx, func(ctx context.Context) {
		for {
			start := time.Now()
			q.poll(ctx)
			if !broker.Wait(ctx, pauseAfter(time.Since(start))) {
				return
			}
		}
	})
	return nil
}

// Finish implements lifecycle.Part. The service has exited, so this poll sees the last messages that it
// parked.
func (q *Queues) Finish(ctx context.Context) {
	q.polling.Stop()
	q.parking.nextPeek = time.Time{} // allow a peek at once
	q.poll(ctx)
}

// Audit implements lifecycle.Part. If the service was already running and its dead-letter queue is
// unknown, a missing message cannot be declared lost.
func (q *Queues) Audit(_ context.Context, truth *account.Truth) error {
	if why := q.cfg.Plan.ParkingUnknown; why != "" && q.cfg.Vhost == nil {
		truth.Inconclusive("missing messages may have been dead-lettered, since " + why + "; name their queue in service.parking")
	}
	return nil
}

// Report implements lifecycle.Part.
func (q *Queues) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	// Parked messages without a reason were in queues that were not watched during the load.
	unseen := res.Messages.Parked
	for _, n := range res.Messages.ParkedByReason {
		unseen -= n
	}
	if unseen > 0 && q.cfg.Vhost != nil {
		res.Messages.ParkedByReason[event.ReasonUnseen] += unseen
	}
	const maxListed = 5
	omitted := q.cfg.Plan.Omitted
	if more := len(omitted) - maxListed; more > 0 {
		omitted = append(omitted[:maxListed:maxListed], fmt.Sprintf("and %d more", more))
	}
	if len(omitted) > 0 {
		f.Warn(result.CodeDefinitionsOmitted, "omitted from setup.definitions: %s", strings.Join(omitted, "; "))
	}
}

// poll reports queue depths and newly parked messages. If the broker is unreachable, the last
// values stay.
func (q *Queues) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, completion.PollTimeout)
	defer cancel()
	depths, err := q.pollDepths(ctx)
	if err != nil {
		return
	}
	parked, err := q.parking.poll(ctx, q.cfg.Stats)
	if err != nil {
		return
	}
	// The ledger takes a parked message out of its backlog either by this count or by an event with its sequence. An
	// event with envelope.NoSeq only adds to the parking totals, so nothing is taken out twice.
	depths.Parked = q.parking.awaitingPeek + q.parking.unidentified
	now := q.cfg.Base.Now()
	q.cfg.SetDepths(now, depths) // first, so that the messages below no longer count as awaiting a peek
	for _, seq := range parked {
		q.cfg.Observer.Parked(event.Parked{Seq: seq, Attempt: 1, Reason: event.ReasonUnseen, At: now})
	}
}

// pollDepths returns the depths of the work and retry queues. With a Vhost, it also selects the parking queue.
func (q *Queues) pollDepths(ctx context.Context) (ledger.QueueDepths, error) {
	if q.cfg.Vhost == nil {
		return q.countPlanQueues(ctx)
	}
	snapshot, err := q.cfg.Vhost.Poll(ctx, listEvery)
	if err != nil {
		return ledger.QueueDepths{}, err
	}
	q.parking.queue = ""
	for _, c := range snapshot {
		if c.Name == q.cfg.Plan.Parking && c.isPeekableParking() {
			q.parking.queue = c.Name
		}
	}
	return q.countVhostQueues(snapshot), nil
}

// countVhostQueues counts the messages in all work and retry queues of the virtual host.
func (q *Queues) countVhostQueues(snapshot Snapshot) (depths ledger.QueueDepths) {
	tierOf := map[string]string{}
	for _, tier := range q.cfg.Plan.Tiers {
		for _, queue := range tier.Queues {
			tierOf[queue.Queue] = tier.Name
		}
	}
	depths.Tiers = map[string]int{}
	for _, c := range snapshot {
		switch {
		case c.Stream: // it keeps its messages after they are consumed
		case c.Role == account.InWork:
			depths.Ready += c.Ready
			depths.Held += c.Unacked
		case c.Role == account.InTier:
			depths.Tiers[cmp.Or(tierOf[c.Name], c.Name)] += c.Ready + c.Unacked
		}
	}
	return depths
}

// countPlanQueues counts the messages in the plan's work queue and retry queues.
func (q *Queues) countPlanQueues(ctx context.Context) (depths ledger.QueueDepths, err error) {
	work, err := q.cfg.Stats.Depth(ctx, q.cfg.Plan.Work)
	if err != nil {
		return depths, err
	}
	depths.Ready = work.Ready
	depths.Tiers = map[string]int{}
	for _, tier := range q.cfg.Plan.Tiers {
		for _, queue := range tier.Queues {
			depth, err := q.cfg.Stats.Depth(ctx, queue.Queue)
			if err != nil {
				return depths, err
			}
			depths.Tiers[tier.Name] += depth.Ready
		}
	}
	depths.Held, _ = q.cfg.Stats.Unacked(ctx, q.cfg.Plan.Work) // without statistics, unacked messages are unknown
	return depths, nil
}

// parking tracks the parking queue. When the queue's depth has grown, it peeks into the queue to identify the new
// messages. Until a peek succeeds, or if peeking is impossible, it only counts them. It is not safe for concurrent use.
type parking struct {
	run, queue  string                                                          // queue is "" while there is none to poll
	peek        func(ctx context.Context, queue string) ([]admin.Stored, error) // nil if a peek counts as a delivery
	failedPeeks int                                                             // failed peeks; each may have counted as a delivery

	reported     map[int64]struct{} // sequences that poll has returned
	seen         int                // messages in the queue that are accounted for, including those not from this run
	awaitingPeek int                // new messages that a later peek may identify
	unidentified int                // messages that will never be identified
	nextPeek     time.Time          // earliest time of the next peek
}

// maxFailedPeeks limits failed peeks, since each may count as a delivery of the parked messages.
// RabbitMQ's default delivery limit is 20, and the service may have used some of it.
const maxFailedPeeks = 3

// poll returns the sequences of newly parked messages, with envelope.NoSeq for each that will never
// be identified.
func (p *parking) poll(ctx context.Context, stats QueueStats) (parked []int64, err error) {
	if p.queue == "" {
		return nil, nil
	}
	depth, err := stats.Depth(ctx, p.queue)
	if err != nil {
		return nil, err
	}
	p.seen = min(p.seen, depth.Ready) // some have expired
	added := depth.Ready - p.seen
	switch {
	case added == 0:
		return nil, nil
	case p.peek == nil:
		return p.addUnidentified(added), nil
	case time.Now().Before(p.nextPeek):
		p.awaitingPeek = added
		return nil, nil
	}
	return p.identify(ctx, depth.Ready, added), nil
}

// identify peeks into the queue, which has depth messages, of which added are new. It returns what poll does.
func (p *parking) identify(ctx context.Context, depth, added int) (parked []int64) {
	start := time.Now()
	found, err := p.peek(ctx, p.queue)
	p.nextPeek = time.Now().Add(completion.PauseAfter(time.Since(start)))
	switch {
	case err == nil:
		p.seen = len(found)
		p.awaitingPeek = max(0, depth-len(found))
		return p.newSequences(found)
	case errors.Is(err, errors.ErrUnsupported), p.failedPeeks == maxFailedPeeks: // stop peeking for good
		p.peek = nil
		p.awaitingPeek = 0
		return p.addUnidentified(added)
	default:
		p.failedPeeks++
		p.awaitingPeek = added
		return nil
	}
}

// addUnidentified accounts for messages of which only the count is known, and returns
// envelope.NoSeq for each.
func (p *parking) addUnidentified(added int) []int64 {
	p.seen += added
	p.unidentified += added
	return slices.Repeat([]int64{envelope.NoSeq}, added)
}

// newSequences returns the run's messages among found that were not reported yet.
func (p *parking) newSequences(found []admin.Stored) (parked []int64) {
	for _, m := range found {
		seq := m.Sequence(p.run)
		if _, reported := p.reported[seq]; seq != envelope.NoSeq && !reported {
			p.reported[seq] = struct{}{}
			parked = append(parked, seq)
		}
	}
	return parked
}
