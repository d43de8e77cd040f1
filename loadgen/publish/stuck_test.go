package publish_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// puppet is a fake driver whose publishes the test settles by hand, on the synctest clock, to
// reproduce timings that cannot be forced on a real broker. It buffers messages until the publisher
// signals that no more follow. The real driver may do so too, but never for as long.
type puppet struct {
	mu      sync.Mutex
	settled func([]broker.Settlement)
	flow    broker.Flow
	begun   bool
	held    []written
	written []written
	done    chan struct{}
	once    sync.Once
	hold    time.Duration // how long the first publish blocks
	answers time.Duration // confirm latency of every publish; 0 leaves confirms to the test
	busy    bool          // never idle, so that only the publishing goroutine sends
	room    int           // held messages at which it is no longer idle; 0 for no limit
	writes  int           // flushes that wrote something
}

type written struct {
	token uint64
	seq   int64
}

func (p *puppet) OpenPublisher(_ context.Context, _ string, _ int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.settled, p.flow = settled, flow
	return p, nil
}

func (p *puppet) OpenConsumer(context.Context, string, broker.ConsumerOptions) (broker.Consumer, error) {
	return nil, errors.New("not asked for")
}

func (p *puppet) Publish(_ context.Context, token uint64, m *broker.Message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.begun {
		p.begun = true
		time.Sleep(p.hold)
	}
	p.held = append(p.held, written{token, m.Headers.Seq})
	return nil
}

func (p *puppet) EnableBuffering() {}
func (p *puppet) Idle() bool       { return p.hold == 0 && !p.busy && (p.room == 0 || len(p.held) < p.room) }

func (p *puppet) Flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written = append(p.written, p.held...)
	p.writes += min(1, len(p.held))
	for _, w := range p.held {
		if p.answers > 0 {
			time.AfterFunc(p.answers, func() { p.settled([]broker.Settlement{{Token: w.token, Outcome: broker.Confirmed, At: time.Now()}}) })
		}
	}
	p.held = nil
}

func (p *puppet) Done() <-chan struct{}       { return p.done }
func (p *puppet) Err() error                  { return nil }
func (p *puppet) Abort()                      { p.once.Do(func() { close(p.done) }) }
func (p *puppet) Close(context.Context) error { p.Abort(); return nil }

// seqs returns what was written, in order.
func (p *puppet) seqs() (all []int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range p.written {
		all = append(all, w.seq)
	}
	return all
}

// answer settles the i-th write.
func (p *puppet) answer(i int, o broker.Outcome) {
	p.mu.Lock()
	token := p.written[i].token
	p.mu.Unlock()
	p.settled([]broker.Settlement{{Token: token, Outcome: o, At: time.Now()}})
}

// puppeteer runs a publisher on a puppet, unless a change sets another driver.
func puppeteer(t *testing.T, window int, changes ...func(*publish.Config)) (*puppet, *publish.Publisher, *slotBook, *event.Clock, <-chan error) {
	t.Helper()
	d, b, now := &puppet{done: make(chan struct{})}, newBook(), event.NewClock()
	cfg := publish.Config{
		Driver: d, Base: now, Window: window, ShedAfter: time.Hour, CatchUp: publish.NewCatchUp(publish.Burst, nil), Observer: b, Links: b,
		Factory: &publish.Factory{Base: now, Size: random.Fixed(512), CountMin: 1, CountMax: 1},
	}
	for _, change := range changes {
		change(&cfg)
	}
	p := publish.New(cfg)
	ended := make(chan error, 1)
	go func() { ended <- p.Run(t.Context()) }()
	return d, p, b, now, ended
}

func want(t *testing.T, item string, got, wanted []int64) {
	t.Helper()
	if !slices.Equal(got, wanted) {
		t.Errorf("%s: written %v, want %v", item, got, wanted)
	}
}

func TestARefusedMessageKeepsItsSlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 1)
		p.Offer(publish.Arrival{Seq: 0, Scheduled: now.Now()})
		p.Offer(publish.Arrival{Seq: 1, Scheduled: now.Now()})
		p.Finish()
		synctest.Wait()
		d.answer(0, broker.Nacked)
		synctest.Wait()
		want(t, "after the nack", d.seqs(), []int64{0})
		time.Sleep(100 * time.Millisecond)
		want(t, "when it was due again", d.seqs(), []int64{0, 0})
		d.answer(1, broker.Confirmed)
		synctest.Wait()
		want(t, "with a slot again", d.seqs(), []int64{0, 0, 1})
		d.answer(2, broker.Confirmed)
		must.Do(t, <-ended)
		b.balance(t, 2, true)
	})
}

func TestOfferSendsOnlyWithoutWaitingOrOvertaking(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 3)
		synctest.Wait()
		p.Offer(publish.Arrival{Seq: 0, Scheduled: now.Now()})
		want(t, "when Offer has returned", d.seqs(), []int64{0})
		p.Offer(publish.Arrival{Seq: 1, Scheduled: now.Now() - time.Millisecond}) // too late to be sent by Offer
		p.Offer(publish.Arrival{Seq: 2, Scheduled: now.Now()})
		synctest.Wait()
		p.Offer(publish.Arrival{Seq: 3, Scheduled: now.Now()})
		want(t, "with a full window", d.seqs(), []int64{0, 1, 2})
		for i := range 4 {
			d.answer(i, broker.Confirmed)
			synctest.Wait()
		}
		p.Finish()
		must.Do(t, <-ended)
		b.balance(t, 4, true)
	})
}

func TestOfferAll_writesTogetherWhatNeedsNoWait(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ window, room, writes, written int }{
		"all fit":               {window: 5, writes: 1, written: 5},
		"the window fills":      {window: 3, writes: 1, written: 3},
		"the socket is blocked": {window: 5, room: 2, writes: 2, written: 5}, // the publishing goroutine writes the rest
	} {
		synctest.Test(t, func(t *testing.T) {
			d, p, b, now, ended := puppeteer(t, row.window)
			synctest.Wait()
			d.room = row.room
			time.Sleep(publish.ScheduleStep) // the first arrival of a step is this late
			p.OfferAll([]publish.Arrival{{Seq: 0}, {Seq: 1}, {Seq: 2}, {Seq: 3}, {Seq: 4, Scheduled: now.Now()}})
			synctest.Wait()
			want(t, name, d.seqs(), []int64{0, 1, 2, 3, 4}[:row.written])
			if (row.room == 0 && d.writes != row.writes) || d.writes < row.writes {
				t.Errorf("%s: %d writes, want %d", name, d.writes, row.writes)
			}
			for i := range 5 {
				d.answer(i, broker.Confirmed)
				synctest.Wait()
			}
			p.Finish()
			must.Do(t, <-ended)
			b.balance(t, 5, true)
		})
	}
}

func TestOfferDoesNotWaitForABlockedConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &puppet{done: make(chan struct{}), hold: time.Second, answers: time.Millisecond}
		_, p, _, now, ended := puppeteer(t, 1, func(c *publish.Config) { c.Driver = d })
		synctest.Wait()
		if p.Offer(publish.Arrival{Scheduled: now.Now()}); now.Now() != 0 {
			t.Errorf("Offer took %v", now.Now())
		}
		p.Finish()
		must.Do(t, <-ended)
	})
}

func TestWithNothingOfferedThePublisherEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, p, b, _, ended := puppeteer(t, 10)
		p.Finish()
		must.Do(t, <-ended)
		b.balance(t, 0, true)
	})
}

func TestWhatFindsNoSlotInTimeIsShed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 5, func(c *publish.Config) { c.ShedAfter = 50 * time.Millisecond })
		for seq := range int64(25) {
			p.Offer(publish.Arrival{Seq: seq, Scheduled: now.Now()})
		}
		p.Finish()
		shed := func() int { return b.read(func(b *slotBook) int { return len(b.shed) }) }
		time.Sleep(49 * time.Millisecond)
		if early := shed(); early > 0 {
			t.Errorf("%d shed before their time", early)
		}
		time.Sleep(2 * time.Millisecond)
		if late := shed(); late != 20 {
			t.Errorf("%d shed, want the 20 that found no slot", late)
		}
		for i := range 5 {
			d.answer(i, broker.Confirmed)
		}
		must.Do(t, <-ended)
		b.balance(t, 25, true)
	})
}

func TestLateArrivalsAreCountedAndPaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		catchUp := publish.NewCatchUp(publish.Bounded, func(time.Duration) float64 { return 200 })
		d := &puppet{done: make(chan struct{}), answers: time.Millisecond}
		_, p, b, now, ended := puppeteer(t, 100, func(c *publish.Config) { c.Driver, c.CatchUp = d, catchUp })
		const n = 100
		for seq := range int64(n) { // all due a second ago
			p.Offer(publish.Arrival{Seq: seq, Scheduled: now.Now() - time.Second})
		}
		p.Finish()
		time.Sleep(200 * time.Millisecond)
		if sent := len(d.seqs()); sent < n*2/5 || sent > n*3/5 {
			t.Errorf("%d of %d were written after half of the time", sent, n)
		}
		must.Do(t, <-ended)
		if took := now.Now(); took < 390*time.Millisecond || took > 410*time.Millisecond {
			t.Errorf("%d late arrivals at 200/s went out within %v, want about 400ms", n, took)
		}
		if catchUp.Late() != n {
			t.Errorf("%d counted as late, want %d", catchUp.Late(), n)
		}
		b.balance(t, n, true)
	})
}

func TestABrokerThatRefusesHasNewMessagesShed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 2, func(c *publish.Config) { c.ShedAfter = time.Second })
		for seq := range int64(5) {
			p.Offer(publish.Arrival{Seq: seq, Scheduled: now.Now()})
		}
		p.Finish()
		answered := 0
		for started := now.Now(); now.Now()-started < 2*time.Second; time.Sleep(time.Millisecond) {
			for synctest.Wait(); answered < len(d.seqs()); answered++ {
				d.answer(answered, broker.Nacked)
			}
		}
		if shed := b.read(func(b *slotBook) int { return len(b.shed) }); shed != 3 || answered < 8 {
			t.Errorf("%d of 5 shed while the window of 2 was refused, in %d tries; want 3 in 8 or more", shed, answered)
		}
		for b.read(func(b *slotBook) int { return len(b.finals) }) < 2 {
			time.Sleep(time.Millisecond)
			for synctest.Wait(); answered < len(d.seqs()); answered++ {
				d.answer(answered, broker.Confirmed)
			}
		}
		must.Do(t, <-ended)
		b.balance(t, 5, true)
	})
}

// TestAReplayWaitsForASlotAndHoldsNobodyUp has the one slot taken by a message that is refused for
// a while.
func TestAReplayWaitsForASlotAndHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 1, func(c *publish.Config) {
			c.Replay = publish.Replay{Chosen: func(seq int64) bool { return seq == 0 }, After: 10 * time.Millisecond}
		})
		p.Offer(publish.Arrival{Seq: 0, Scheduled: now.Now()})
		p.Offer(publish.Arrival{Seq: 1, Scheduled: now.Now()})
		p.Finish()
		synctest.Wait()
		d.answer(0, broker.Confirmed)
		time.Sleep(3 * time.Second)
		want(t, "before the answer", d.seqs(), []int64{0, 1})
		d.answer(1, broker.Nacked)
		time.Sleep(500 * time.Millisecond)
		want(t, "after a refusal", d.seqs(), []int64{0, 1, 1})
		d.answer(2, broker.Confirmed)
		time.Sleep(time.Second)
		want(t, "with a slot again", d.seqs(), []int64{0, 1, 1, 0})
		d.answer(3, broker.Confirmed)
		must.Do(t, <-ended)
		if got := b.count(broker.Confirmed); got != 3 {
			t.Errorf("%d confirms, want 3", got)
		}
	})
}

func TestReplay_immediateDoesNotWaitForTheConfirm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		all := func(int64) bool { return true }
		d, p, b, now, ended := puppeteer(t, 10, func(c *publish.Config) { c.Replay = publish.Replay{Chosen: all, After: time.Hour, Immediate: all} })
		p.Offer(publish.Arrival{Seq: 0, Scheduled: now.Now()})
		p.Finish()
		synctest.Wait()
		want(t, "before any answer", d.seqs(), []int64{0, 0})
		d.answer(0, broker.Nacked)
		d.answer(1, broker.Confirmed)
		time.Sleep(time.Second)
		want(t, "after a refusal", d.seqs(), []int64{0, 0, 0})
		d.answer(2, broker.Confirmed)
		must.Do(t, <-ended)
		if got := b.count(broker.Confirmed); got != 2 || len(d.seqs()) != 3 {
			t.Errorf("%d confirms of %d publishes, want 2 of 3", got, len(d.seqs()))
		}
	})
}

func TestAnUnknownPublishWaitsBeforeItGoesOutAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, now, ended := puppeteer(t, 10)
		p.Offer(publish.Arrival{Seq: 0, Scheduled: now.Now()})
		p.Finish()
		synctest.Wait()
		for i := range 6 {
			d.answer(i, broker.Unknown)
			answered := now.Now()
			for len(d.seqs()) == i+1 {
				time.Sleep(time.Millisecond)
				synctest.Wait()
			}
			least := 10 * time.Millisecond << i
			if waited := now.Now() - answered; waited < least || waited > 2*least+time.Millisecond {
				t.Errorf("try %d went out after %v, want %v to %v", i+2, waited, least, 2*least)
			}
		}
		d.answer(6, broker.Returned)
		must.Do(t, <-ended)
		b.balance(t, 1, true)
	})
}

func TestTheHardStopShedsWhatWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, now := newBook(), event.NewClock()
		p := publish.New(publish.Config{
			Driver: &puppet{done: make(chan struct{})}, Base: now, Window: 5, ShedAfter: time.Hour, Observer: b, Links: b,
			Factory: &publish.Factory{Base: now, Size: random.Fixed(512), CountMin: 1, CountMax: 1},
		})
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Second)
		defer stop()
		for seq := range int64(100) {
			p.Offer(publish.Arrival{Seq: seq, Scheduled: now.Now()})
		}
		p.Finish()
		if err := p.Run(ctx); err != nil || now.Now() != 5*time.Second {
			t.Errorf("Run ended at %v with %v", now.Now(), err)
		}
		if len(b.sent) != 5 || len(b.shed) != 95 {
			t.Errorf("%d sent, %d shed; want one window and the rest", len(b.sent), len(b.shed))
		}
	})
}

// TestArrivalsBeyondTheBacklogAreShedAtOnce offers to a publisher that is not running.
func TestArrivalsBeyondTheBacklogAreShedAtOnce(t *testing.T) {
	t.Parallel()
	b := &counter{}
	p := publish.New(publish.Config{Base: event.NewClock(), Window: 1, CatchUp: publish.NewCatchUp(publish.Burst, nil), Observer: b, Factory: &publish.Factory{}})
	const backlog, more = 1 << 18, 25
	for seq := range int64(backlog + more) {
		p.Offer(publish.Arrival{Seq: seq})
	}
	if b.arrived != backlog+more || b.shed != more {
		t.Errorf("%d arrived, %d shed; want %d and %d", b.arrived, b.shed, backlog+more, more)
	}
}

// counter counts arrivals. It is not safe for concurrent use.
type counter struct {
	event.NopLoad
	arrived, shed int
}

func (c *counter) Arrived(event.Arrival)     { c.arrived++ }
func (c *counter) Shed(int64, time.Duration) { c.shed++ }

func TestBackPressureIsTheProducers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, p, b, _, ended := puppeteer(t, 1)
		synctest.Wait()
		d.flow.Blocked(true, "low on memory", time.Now())
		d.flow.Blocked(false, "", time.Now())
		p.Finish()
		must.Do(t, <-ended)
		if wanted := []string{"producer true", "producer false"}; !slices.Equal(b.flow, wanted) {
			t.Errorf("heard %v, want %v", b.flow, wanted)
		}
	})
}
