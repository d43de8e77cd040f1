package broker_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

var errRefused = errors.New("refused")

// script is a fake driver that the test controls. It is only for testing supervision; real drivers
// are tested against real brokers.
type script struct {
	opened chan *fakePublisher // every publisher that was opened

	mu    sync.Mutex
	away  bool // OpenPublisher fails while set
	hang  bool // OpenPublisher hangs until its context ends
	tries []time.Time
}

func (s *script) setAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = away
}

func (s *script) tried() []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tries)
}

// OpenPublisher implements broker.Driver.
func (s *script) OpenPublisher(ctx context.Context, _ string, window int, settled func([]broker.Settlement), _ broker.Flow) (broker.Publisher, error) {
	s.mu.Lock()
	away, hang := s.away, s.hang
	s.tries = append(s.tries, time.Now())
	s.mu.Unlock()
	if hang {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if away {
		return nil, errRefused
	}
	e := &fakePublisher{window: window, settled: settled, done: make(chan struct{})}
	s.opened <- e
	return e, nil
}

// OpenConsumer implements broker.Driver.
func (s *script) OpenConsumer(context.Context, string, broker.ConsumerOptions) (broker.Consumer, error) {
	return nil, errRefused
}

// fakePublisher confirms every publish immediately, unless it is set to leave it unsettled, refuse it or
// block.
type fakePublisher struct {
	window  int
	settled func([]broker.Settlement)

	mu      sync.Mutex
	open    []uint64
	keep    bool
	refuse  bool
	block   bool
	writers int // current number of callers inside Publish
	most    int // maximum number of callers inside Publish
	wrote   []uint64

	once    sync.Once
	done    chan struct{}
	aborted atomic.Bool
	closed  atomic.Bool
}

func (e *fakePublisher) Publish(ctx context.Context, token uint64, _ *broker.Message) error {
	e.mu.Lock()
	e.writers++
	e.most = max(e.most, e.writers)
	keep, refuse, block := e.keep, e.refuse, e.block
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		e.writers--
		e.mu.Unlock()
	}()
	time.Sleep(time.Millisecond) // on the synctest clock: gives two writers a chance to overlap
	if block {
		defer context.AfterFunc(ctx, e.Abort)()
		<-e.done
		return broker.ErrClosed
	}
	if refuse {
		return errRefused
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wrote = append(e.wrote, token)
	if keep {
		e.open = append(e.open, token)
		return nil
	}
	e.settled([]broker.Settlement{{Token: token, Outcome: broker.Confirmed, At: time.Now()}})
	return nil
}

// end settles unsettled publishes as Unknown, as the interface requires, and then closes Done.
func (e *fakePublisher) end() {
	e.once.Do(func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		for _, token := range e.open {
			e.settled([]broker.Settlement{{Token: token, Outcome: broker.Unknown, At: time.Now()}})
		}
		close(e.done)
	})
}

func (e *fakePublisher) Done() <-chan struct{} { return e.done }
func (e *fakePublisher) Err() error            { return nil }

// Abort does not block: the publisher ends shortly afterwards.
func (e *fakePublisher) Abort() {
	e.aborted.Store(true)
	go func() {
		time.Sleep(time.Millisecond)
		e.end()
	}()
}

func (e *fakePublisher) Close(context.Context) error {
	e.closed.Store(true)
	e.end()
	return nil
}

func (e *fakePublisher) set(change func(*fakePublisher)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(e)
}

// supervised is a producer running on a script, with its settlements.
type supervised struct {
	*broker.Producer
	script      *script
	reconnected atomic.Int64
	kill        context.CancelFunc // the hard stop
	ended       chan error         // closed after Run has returned

	mu      sync.Mutex
	settled map[uint64][]broker.Outcome
	linked  []error
}

var backoff = broker.Backoff{Min: 100 * time.Millisecond, Max: 800 * time.Millisecond}

// supervise runs a producer in a synctest bubble, and closes it after the test. If before is not
// nil, it configures the script first.
func supervise(t *testing.T, before func(*script), test func(t *testing.T, p *supervised)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &script{opened: make(chan *fakePublisher, 100)}
		if before != nil {
			before(s)
		}
		ctx, kill := context.WithCancel(t.Context())
		p := &supervised{script: s, kill: kill, ended: make(chan error, 1), settled: map[uint64][]broker.Outcome{}}
		p.Producer = broker.NewProducer(broker.ProducerConfig{
			Driver: s, Name: "p", Window: 7, Backoff: backoff, Settled: p.note, Reconnected: func() { p.reconnected.Add(1) },
			OnConnState: func(why error) {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.linked = append(p.linked, why)
			},
		})
		go func() {
			defer close(p.ended)
			p.ended <- p.Run(ctx)
		}()
		defer func() {
			_ = p.Close(t.Context())
			<-p.ended
			kill()
		}()
		test(t, p)
	})
}

// away makes a script's broker unreachable.
func away(s *script) { s.away = true }

func (p *supervised) note(batch []broker.Settlement) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range batch {
		p.settled[e.Token] = append(p.settled[e.Token], e.Outcome)
	}
}

// publish publishes one message, which must not fail.
func (p *supervised) publish(t *testing.T, token uint64) {
	t.Helper()
	must.Do(t, p.Publish(t.Context(), token, &broker.Message{}))
}

// publishing is a publish in progress, and its eventual result.
func (p *supervised) publishing(t *testing.T, token uint64) <-chan error {
	t.Helper()
	returned := make(chan error, 1)
	go func() { returned <- p.Publish(t.Context(), token, &broker.Message{}) }()
	return returned
}

// want checks the outcomes of publishes, and that each is settled once.
func (p *supervised) want(t *testing.T, outcome broker.Outcome, tokens ...uint64) {
	t.Helper()
	for _, token := range tokens {
		if got := p.outcomes(token); !slices.Equal(got, []broker.Outcome{outcome}) {
			t.Errorf("publish %d is settled as %v, want %v once", token, got, outcome)
		}
	}
}

func (p *supervised) outcomes(token uint64) []broker.Outcome {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.settled[token]
}
