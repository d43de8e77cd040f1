package publish_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// sheet records when messages were offered and sent.
type sheet struct {
	*slotBook
	base     *event.Clock
	arrivals map[int64]event.Arrival
	at       map[int64]time.Duration
	started  map[int64]time.Duration
}

func (s *sheet) Arrived(e event.Arrival) {
	s.slotBook.Arrived(e)
	s.change(func() { s.arrivals[e.Seq], s.at[e.Seq] = e, s.base.Now() })
}

func (s *sheet) Sent(e event.Sent) {
	s.slotBook.Sent(e)
	s.change(func() { s.started[e.Seq] = e.At })
}

// closed fills windows of 10 for 10 s from 0.5 s on. The first 2 s are warm-up. Each publish is
// confirmed after latency, or never if that is 0, so a window of w carries w/latency msg/s.
func closed(publishers int, latency time.Duration, change func(*publish.ClosedConfig)) (*publish.Closed, *sheet) {
	base := event.NewClock()
	s := &sheet{newBook(), base, map[int64]event.Arrival{}, map[int64]time.Duration{}, map[int64]time.Duration{}}
	cfg := publish.ClosedConfig{Base: base, Start: 500 * time.Millisecond, Warmup: 2 * time.Second, Span: 10 * time.Second}
	for range publishers {
		cfg.Publishers = append(cfg.Publishers, publish.New(publish.Config{
			Driver: &puppet{done: make(chan struct{}), answers: latency}, Base: base, Window: 10, Observer: s, Links: s,
			Factory: &publish.Factory{Base: base, Size: random.Fixed(512), CountMin: 1, CountMax: 1},
		}))
	}
	if change != nil {
		change(&cfg)
	}
	return publish.NewClosed(cfg), s
}

func TestAClosedLoadKeepsEveryWindowFullForItsSpan(t *testing.T) {
	t.Parallel()
	for _, publishers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c, s := closed(publishers, 100*time.Millisecond, nil)
			must.Do(t, c.Run(t.Context()))
			want := publishers * 10 * 100 // windows of 10, 100 times in 10 s
			s.balance(t, want, true)
			if len(s.shed) != 0 {
				t.Errorf("%d shed", len(s.shed))
			}
			for seq := range int64(want) {
				a := s.arrivals[seq]
				if a.Scheduled != s.at[seq] || s.started[seq] != a.Scheduled || a.Warmup != (a.Scheduled < 2500*time.Millisecond) {
					t.Fatalf("message %d is %+v, announced at %v, sent at %v: want it due when it was sent", seq, a, s.at[seq], s.started[seq])
				}
			}
			if first, last := s.at[0], s.at[int64(want)-1]; first != 500*time.Millisecond || last >= 10500*time.Millisecond {
				t.Errorf("offered from %v to %v, want 500ms to before 10.5s", first, last)
			}
		})
	}
}

func TestABrokerThatNeverAnswersCannotProlongAClosedLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := closed(1, 0, nil)
		hard, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- c.Run(hard) }()
		<-c.Walked()
		if now := s.base.Now(); now != 10500*time.Millisecond {
			t.Errorf("the offering ended at %v, want 10.5s", now)
		}
		stop()
		<-ended
		if len(s.arrivals) != 10 || len(s.started) != 10 {
			t.Errorf("%d arrived, %d sent; want one window of each", len(s.arrivals), len(s.started))
		}
	})
}

func TestAClosedLoadWaitsForItsBeginningAndThenHasItsWholeSpan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begin, started := make(chan struct{}), time.Now()
		c, s := closed(2, 100*time.Millisecond, func(cfg *publish.ClosedConfig) { cfg.Begin = begin })
		time.AfterFunc(time.Minute, func() {
			start := time.Now().Add(-500 * time.Millisecond)
			s.base.Restart(start, start)
			close(begin)
		})
		must.Do(t, c.Run(t.Context()))
		s.balance(t, 2000, true)
		if ended := time.Since(started); s.at[0] != 500*time.Millisecond || ended != time.Minute+10*time.Second {
			t.Errorf("the first message was due at %v, and the load ended after %v; want 500ms and 1m10s", s.at[0], ended)
		}
	})
}

func TestStopEndsAClosedLoadAndWhatWasSentIsAwaited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := closed(2, time.Second, nil)
		time.AfterFunc(3250*time.Millisecond, c.Stop)
		must.Do(t, c.Run(t.Context()))
		if now := s.base.Now(); now != 3500*time.Millisecond {
			t.Errorf("ended at %v, want 3.5s", now)
		}
		s.balance(t, 60, true)
	})
}

// TestInstancesOfAClosedLoadNeverTakeTheSameSequence has two instances offer 10,000 messages each,
// which is more than two ledger pages.
func TestInstancesOfAClosedLoadNeverTakeTheSameSequence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for instance := range 2 {
			c, s := closed(1, 10*time.Millisecond, func(cfg *publish.ClosedConfig) { cfg.Instance, cfg.Instances = instance, 2 })
			must.Do(t, c.Run(t.Context()))
			s.balance(t, 10_000, true)
			for seq := range s.arrivals {
				if page := int(seq / 4096); page%2 != instance || page/2 > 2 {
					t.Fatalf("instance %d took message %d, of page %d", instance, seq, page)
				}
			}
		}
	})
}
