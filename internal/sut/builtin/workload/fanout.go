package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// FanOut is the part for topology.subscribers. It consumes each of their queues, and compares what each has
// received with what the broker has confirmed. It observes the load for that.
type FanOut struct {
	lifecycle.None
	event.NopLoad

	cfg         FanOutConfig
	subscribers []*subscription
	latency     *latency.Recorder
	consuming   lifecycle.Background
	deliveries  atomic.Int64 // of all subscribers, repeated ones too
	firsts      atomic.Int64 // those that were the first of their message at their subscriber

	mu        sync.Mutex // guards all below
	confirmed sparse.Table[bool]
	span      int64      // the highest confirmed sequence number, plus 1
	load      []firstsAt // at the start and the end of the measured load
}

// FanOutConfig configures a FanOut.
type FanOutConfig struct {
	Consumers
	Queues      []string
	Namespace   admin.Namespace
	MeasureFrom time.Duration // messages that were due earlier are warm-up
}

type firstsAt struct {
	at     time.Duration
	firsts int64
}

// subscription is the record of one subscriber.
type subscription struct {
	queue           string
	endedGracefully bool // valid once the consumers have stopped
	wasReadEmpty    bool // set by the audit

	mu       sync.Mutex // guards all below
	received sparse.Table[bool]
	complete int64 // it has received every confirmed message below this number
}

// NewFanOut returns a FanOut. It connects in Start.
func NewFanOut(cfg FanOutConfig) *FanOut {
	f := &FanOut{cfg: cfg, latency: latency.NewRecorder("subscribers")}
	for _, queue := range cfg.Queues {
		f.subscribers = append(f.subscribers, &subscription{queue: queue})
	}
	return f
}

// Start implements lifecycle.Part.
func (f *FanOut) Start(hardStopCtx context.Context) error {
	f.consuming.Start(hardStopCtx, func(ctx context.Context) {
		var group sync.WaitGroup
		for i, s := range f.subscribers {
			name := fmt.Sprintf("%s-%d", SubscriberName, i+1)
			group.Go(func() {
				s.endedGracefully = f.cfg.consume(ctx, name, s.queue, func(batch []*broker.Delivery) { f.record(s, batch) })
			})
		}
		group.Wait()
	})
	return nil
}

// record notes a subscriber's deliveries. Only the first of a message has a latency, from its due time.
func (f *FanOut) record(s *subscription, batch []*broker.Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range batch {
		h := &d.Headers
		if h.Run != f.cfg.Run || h.Seq < 0 {
			continue
		}
		f.deliveries.Add(1)
		if h.Retries > 0 || s.received.At(h.Seq) { // a retry of the workers is another publish
			continue
		}

		s.received.Set(h.Seq, true)
		f.firsts.Add(1)
		if due := f.cfg.Clock.FromMicros(h.ScheduledAt); due >= f.cfg.MeasureFrom {
			f.latency.Record(f.cfg.Clock.Offset(d.ReceivedAt) - due)
		}
	}
}

// Settled implements event.LoadObserver.
func (f *FanOut) Settled(e event.Settled) {
	if e.Outcome != broker.Confirmed {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.confirmed.Set(e.Seq, true)
	f.span = max(f.span, e.Seq+1)
}

// Measure implements lifecycle.Part.
func (f *FanOut) Measure(_ context.Context, at time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.load = append(f.load, firstsAt{at, f.firsts.Load()})
}

// Finish implements lifecycle.Part. It waits until every subscriber has every confirmed message, or the queues of the
// others stay empty.
func (f *FanOut) Finish(ctx context.Context) {
	defer f.consuming.Stop()
	ctx, cancel := context.WithTimeout(ctx, f.cfg.DrainTimeout)
	defer cancel()

	seen := f.deliveries.Load()
	for len(f.incompleteQueues()) > 0 && !f.cfg.ServerDied() && broker.Wait(ctx, subscriberQuiet) {
		before := seen
		seen = f.deliveries.Load()
		if lacking := f.incompleteQueues(); seen == before && len(f.emptyOf(ctx, lacking)) == len(lacking) {
			return
		}
	}
}

// incompleteQueues returns the queues of the subscribers that lack a confirmed message. The load must have ended.
func (f *FanOut) incompleteQueues() (queues []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.subscribers {
		s.mu.Lock()
		for s.complete < f.span && (s.received.At(s.complete) || !f.confirmed.At(s.complete)) {
			s.complete++
		}
		if s.complete < f.span {
			queues = append(queues, s.queue)
		}
		s.mu.Unlock()
	}
	return queues
}

// emptyOf returns the queues that are known to have no ready message.
func (f *FanOut) emptyOf(ctx context.Context, queues []string) (empty []string) {
	ready, err := admin.ReadyCounts(ctx, f.cfg.Namespace, queues)
	for _, queue := range queues {
		if err == nil && ready[queue] == 0 {
			empty = append(empty, queue)
		}
	}
	return empty
}

// Audit implements lifecycle.Part. It reads the empty queues of incomplete subscribers as the audit reads the work queue,
// which also finds the messages that a dead connection still holds. A failure leaves only the subscribers unknown.
func (f *FanOut) Audit(ctx context.Context, _ *account.Truth) error {
	empty := f.emptyOf(ctx, f.incompleteQueues())
	if len(empty) == 0 {
		return nil
	}

	contents, err := f.cfg.Namespace.Read(ctx, empty, func(map[string][]admin.Stored) bool { return true })
	isConclusive := err == nil && contents.Unreadable == 0
	for _, s := range f.subscribers {
		isEmpty := slices.Contains(empty, s.queue) && len(contents.Found[s.queue]) == 0
		s.wasReadEmpty = isConclusive && s.endedGracefully && isEmpty
	}
	return nil
}

// Report implements lifecycle.Part.
func (f *FanOut) Report(_ *lifecycle.Facts, res *result.Result, findings *validate.Findings) {
	f.mu.Lock()
	defer f.mu.Unlock()
	res.Subscribers = &result.Subscribers{Count: int64(len(f.subscribers)), Deliveries: f.deliveries.Load(), Latency: latency.Result(f.latency.Summary())}
	if len(f.load) == 2 {
		res.Subscribers.DeliveriesPerSecond = result.Number(float64(f.load[1].firsts-f.load[0].firsts) / (f.load[1].at - f.load[0].at).Seconds())
	}

	var gaps []validate.SubscriberGap
	for _, s := range f.subscribers {
		gap := validate.SubscriberGap{Queue: s.queue, FirstSeq: s.complete, WasReadEmpty: s.wasReadEmpty}
		for seq := s.complete; seq < f.span; seq++ {
			if f.confirmed.At(seq) && !s.received.At(seq) {
				gap.Messages++
			}
		}
		if gap.Messages > 0 {
			gaps = append(gaps, gap)
		}
	}
	findings.Subscribers(res.Subscribers, gaps)
}

// Close implements lifecycle.Part.
func (f *FanOut) Close() { f.consuming.Stop() }
