package service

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
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/wiretap"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Queues is the part of a run that watches the queues of the user's service. The broker says how many messages wait, are held or were given up; which of
// them were given up it says only where a look into their queue costs them nothing.
type Queues struct {
	part.None

	cfg     QueuesConfig
	looking part.Background
	parking parking
}

// QueuesConfig is what Queues need.
type QueuesConfig struct {
	Run      string
	Plan     *topology.Plan
	Base     *event.Clock
	Observer event.WorkObserver
	Lies     func(at time.Duration, where ledger.Lying) // hears where messages are
	Site     Site
	Vhost    *Vhost // nil for a running service, of which only the plan's queues are watched

	Peek   func(ctx context.Context, queue string) ([]admin.Stored, error) // see admin.Peeker; nil where a look has a price
	Parked int                                                             // messages that lay in parking before the run
}

// Site is what a broker says of queues.
type Site interface {
	Depth(ctx context.Context, queue string) (admin.Depth, error)
	Traffic(ctx context.Context, queue string) (admin.Traffic, error)
}

// NewQueues makes what watches the queues from Start on.
func NewQueues(cfg QueuesConfig) *Queues {
	cfg.Lies(0, ledger.Lying{}) // so that nobody takes silence for empty tiers
	if cfg.Vhost != nil && cfg.Peek != nil {
		cfg.Peek = cfg.Vhost.Peek
	}
	return &Queues{cfg: cfg, parking: parking{run: cfg.Run, queue: cfg.Plan.Parking, peek: cfg.Peek, seen: cfg.Parked, told: map[int64]struct{}{}}}
}

// Vhost returns the one of the configuration.
func (q *Queues) Vhost() *Vhost { return q.cfg.Vhost }

// Observe implements wiretap.Observer.
func (q *Queues) Observe(e *wiretap.Event) {
	if q.cfg.Vhost != nil {
		q.cfg.Vhost.Observe(e)
	}
}

// queuesEvery is the pause between two polls. Where hundreds of queues make a poll slow, it is three times the duration of the poll.
const queuesEvery = time.Second

// Start implements part.Part.
func (q *Queues) Start(hard context.Context) error {
	q.looking.Begin(hard, func(ctx context.Context) {
		for {
			began := time.Now()
			q.look(ctx)
			if !broker.Wait(ctx, max(queuesEvery, rest(time.Since(began))/3)) {
				return
			}
		}
	})
	return nil
}

// Finish implements part.Part: the service has ended, so this look sees the last that it gave up.
func (q *Queues) Finish(ctx context.Context) {
	q.looking.End()
	q.parking.rest = time.Time{}
	q.look(ctx)
}

// Audit implements part.Part. While the dead-letter queue of a running service is unknown, a message that is found nowhere is not known to be lost.
func (q *Queues) Audit(_ context.Context, truth *ledger.Truth) error {
	if why := q.cfg.Plan.ParkingUnknown; why != "" && q.cfg.Vhost == nil {
		truth.Silent("messages that were found nowhere may be dead letters, since " + why + "; name their queue in service.parking")
	}
	return nil
}

// Report implements part.Part.
func (q *Queues) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	unseen := res.Messages.Parked // in queues that were not watched during the load
	for _, n := range res.Messages.ParkedByReason {
		unseen -= n
	}
	if unseen > 0 && q.cfg.Vhost != nil {
		res.Messages.ParkedByReason[event.ReasonUnseen] += unseen
	}
	const named = 5
	omitted := q.cfg.Plan.Omitted
	if more := len(omitted) - named; more > 0 {
		omitted = append(omitted[:named:named], fmt.Sprintf("and %d more", more))
	}
	if len(omitted) > 0 {
		f.Warn("definitions-omitted", "left out of setup.definitions: %s", strings.Join(omitted, "; "))
	}
}

// look tells what is new. While the broker is away, what it said last holds.
func (q *Queues) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	count := q.count
	if q.cfg.Vhost != nil {
		count = q.countAll
	}
	where, err := count(ctx)
	if err != nil {
		return
	}
	given, err := q.parking.look(ctx, q.cfg.Site)
	if err != nil {
		return
	}
	where.Parked = q.parking.nameless
	now := q.cfg.Base.Now()
	q.cfg.Lies(now, where) // first, so that what is told now is not among the nameless any more
	for _, seq := range given {
		q.cfg.Observer.Parked(event.Parked{Seq: seq, Attempt: 1, Reason: event.ReasonUnseen, At: now})
	}
}

// countAll counts the messages in all work and retry queues of the virtual host. It also tells q.parking whether its queue can be peeked into.
func (q *Queues) countAll(ctx context.Context) (where ledger.Lying, err error) {
	census, err := q.cfg.Vhost.Poll(ctx, listEvery)
	if err != nil {
		return where, err
	}
	tierOf := map[string]string{}
	for _, tier := range q.cfg.Plan.Tiers {
		for _, one := range tier.Queues {
			tierOf[one.Queue] = tier.Name
		}
	}
	where.Tiers, q.parking.queue = map[string]int{}, ""
	for _, c := range census {
		switch {
		case c.Stream:
		case c.Role == ledger.InWork:
			where.Ready, where.Held = where.Ready+c.Ready, where.Held+c.Unacked
		case c.Role == ledger.InTier:
			where.Tiers[cmp.Or(tierOf[c.Name], c.Name)] += c.Ready + c.Unacked
		case c.Name == q.cfg.Plan.Parking && c.Unreadable == "" && !c.AutoDelete:
			q.parking.queue = c.Name
		}
	}
	return where, nil
}

// count counts the messages in the work queue and the tiers of the plan.
func (q *Queues) count(ctx context.Context) (where ledger.Lying, err error) {
	work, err := q.cfg.Site.Depth(ctx, q.cfg.Plan.Work)
	if err != nil {
		return where, err
	}
	where.Ready, where.Tiers = work.Ready, map[string]int{}
	for _, tier := range q.cfg.Plan.Tiers {
		for _, one := range tier.Queues {
			depth, err := q.cfg.Site.Depth(ctx, one.Queue)
			if err != nil {
				return where, err
			}
			where.Tiers[tier.Name] += depth.Ready
		}
	}
	if traffic, err := q.cfg.Site.Traffic(ctx, q.cfg.Plan.Work); err == nil { // without statistics, nobody knows what the service holds
		where.Held = traffic.Unacked
	}
	return where, nil
}

// parking is the queue of messages that were given up. One goroutine at a time uses it.
type parking struct {
	run, queue string
	peek       func(ctx context.Context, queue string) ([]admin.Stored, error) // nil where a look has a price
	failed     int                                                             // looks, each of which may have had that price

	told     map[int64]struct{} // sequences
	seen     int                // messages of which was told, and others'
	nameless int                // messages that came, and whose sequences are not known
	rest     time.Time          // until then nobody looks inside
}

// maxFailed is how many such looks there may be: a message has 20 failed deliveries by default, and the service may have used some.
const maxFailed = 3

// look returns the sequences of messages that are new, envelope.NoSeq for each of which that will never be known.
func (p *parking) look(ctx context.Context, site Site) (given []int64, err error) {
	if p.queue == "" {
		return nil, nil
	}
	depth, err := site.Depth(ctx, p.queue)
	if err != nil {
		return nil, err
	}
	p.seen = min(p.seen, depth.Ready) // some have expired
	more := depth.Ready - p.seen
	switch {
	case more == 0:
		return nil, nil
	case p.peek == nil:
		return p.count(more), nil
	case time.Now().Before(p.rest):
		p.nameless = more
		return nil, nil
	}
	began := time.Now()
	found, err := p.peek(ctx, p.queue)
	p.rest = time.Now().Add(rest(time.Since(began)))
	switch {
	case err == nil:
		p.seen, p.nameless = len(found), max(0, depth.Ready-len(found))
		return p.names(found), nil
	case errors.Is(err, errors.ErrUnsupported), p.failed == maxFailed:
		p.peek, p.nameless = nil, 0
		return p.count(more), nil
	default:
		p.failed++
		p.nameless = more
		return nil, nil
	}
}

// count takes messages as they are counted.
func (p *parking) count(more int) []int64 {
	p.seen += more
	p.nameless += more
	return slices.Repeat([]int64{envelope.NoSeq}, more)
}

// names returns those of the run that are new.
func (p *parking) names(found []admin.Stored) (given []int64) {
	for _, m := range found {
		seq := m.Sequence(p.run)
		if _, known := p.told[seq]; seq != envelope.NoSeq && !known {
			p.told[seq] = struct{}{}
			given = append(given, seq)
		}
	}
	return given
}
