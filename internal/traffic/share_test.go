package traffic

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
)

// memoryBroker confirms each message and stores it as text by sequence, with the number of times it
// arrived.
type memoryBroker struct {
	broker.Driver // no consumers

	mu       sync.Mutex // guards messages
	messages map[int64]string
}

// connection is a connection to a memoryBroker.
type connection struct {
	*memoryBroker
	settled func([]broker.Settlement)
	once    sync.Once
	done    chan struct{}
}

func (m *memoryBroker) OpenPublisher(_ context.Context, _ string, _ int, settled func([]broker.Settlement), _ broker.Flow) (broker.Publisher, error) {
	return &connection{memoryBroker: m, settled: settled, done: make(chan struct{})}, nil
}

func (c *connection) Publish(_ context.Context, token uint64, m *broker.Message) error {
	body := string(m.Body)
	m.Headers.SentAt, m.Body = 0, nil // only the send time may differ
	c.mu.Lock()
	c.messages[m.Headers.Seq] += fmt.Sprintf("%+v %s", *m, body)
	c.mu.Unlock()
	c.settled([]broker.Settlement{{Token: token, Outcome: broker.Confirmed, At: time.Now()}})
	return nil
}

func (c *connection) Done() <-chan struct{}       { return c.done }
func (c *connection) Err() error                  { return nil }
func (c *connection) Close(context.Context) error { c.Abort(); return nil }
func (c *connection) Abort()                      { c.once.Do(func() { close(c.done) }) }

// arrivalRecorder records the load's arrivals.
type arrivalRecorder struct {
	event.NopLoad
	mu       sync.Mutex // guards arrivals
	arrivals map[int64]event.Arrival
}

func (h *arrivalRecorder) Arrived(e event.Arrival) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.arrivals[e.Seq] = e
}

// publishShare has one instance publish its share of an overdue load, and adds it to the messages
// so far.
func publishShare(t *testing.T, p *profile.Profile, files Files, seed uint64, base *event.Clock, share Share, m *memoryBroker, h *arrivalRecorder) {
	t.Helper()
	l, err := New(Config{
		Profile: p, Run: "run", Seed: seed, Share: share, Files: files, Base: base, Driver: m, Plan: &topology.Plan{Orders: "orders"}, Links: event.NopConnObserver{},
		Observers: func(own ...event.LoadObserver) event.LoadObserver { return append(event.Load{h}, own...) },
	})
	if err != nil {
		t.Fatal(err)
	}
	l.Begin()
	l.Run(t.Context())
}

// randomLoad returns a random load with parts of every kind, or one of recorded arrivals.
func randomLoad(chance *rand.Rand, publishers int) string {
	level := func() string { return fmt.Sprintf("%.2f", chance.Float64()*3) }
	parts := []string{
		"{kind: flat, level: " + level() + "}", "{kind: ramp, from: " + level() + ", to: 1}", "{kind: steps, levels: [0, 1, " + level() + "]}",
		"{kind: spike, at: 0.3, width: 0.1, peak: " + level() + "}", "{kind: sine, amplitude: 0.9, cycles: " + level() + "1}",
	}
	arrivals := "poisson"
	if chance.IntN(2) == 0 {
		arrivals, parts = "constant", append(parts, "{kind: replay, file: day.csv}")
	}
	chance.Shuffle(len(parts), func(i, k int) { parts[i], parts[k] = parts[k], parts[i] })
	return fmt.Sprintf("name: a\nload: {rate: %d, duration: 2s, warmup: 100ms, publishers: %d, arrivals: %s, catch_up: burst, shed_after: 1h, shape: [%s]}\n",
		1+chance.IntN(400), publishers, arrivals, strings.Join(parts[:1+chance.IntN(len(parts))], ", "))
}

// Several instances must publish exactly what one would: no message is missing or duplicated, and
// each has the same due time, for any shape and number of instances.
func TestShare_instancesMatchSingleProcess(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "day.csv"), []byte("time_ms\n0\n0.1\n3\n3\n47\n90\n91\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(60) {
		chance := rand.New(rand.NewPCG(seed, 0))
		publishers := 1 + chance.IntN(9)
		instances := 1 + chance.IntN(publishers)
		text, files := randomLoad(chance, publishers), Files{}
		p, err := profile.Parse(profile.Source{Data: []byte(text)}, nil, files.Reader(home))
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		base := event.ClockAt(time.Now().Add(-lifecycle.LeadTime - 3*time.Second)) // all are overdue, so nothing waits
		whole, all := &memoryBroker{messages: map[int64]string{}}, &arrivalRecorder{arrivals: map[int64]event.Arrival{}}
		publishShare(t, p, files, seed, base, Share{}, whole, all)
		parts, some := &memoryBroker{messages: map[int64]string{}}, &arrivalRecorder{arrivals: map[int64]event.Arrival{}}
		for i := range instances {
			publishShare(t, p, files, seed, base, Share{i, instances}, parts, some)
		}
		if len(whole.messages) == 0 || !maps.Equal(whole.messages, parts.messages) || !maps.Equal(all.arrivals, some.arrivals) {
			t.Errorf("seed %d: %d messages of one process are not the %d of %d instances with %d publishers; the load is\n%s",
				seed, len(whole.messages), len(parts.messages), instances, publishers, text)
		}
	}
}
