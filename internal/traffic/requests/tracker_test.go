package requests

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/orders"
)

type allCommits []string

func (allCommits) MayName() bool                 { return true }
func (allCommits) CatchUp(context.Context) error { return nil }
func (c allCommits) Shapes() ([]string, int64)   { return c, int64(len(c)) }

func trackerOf(n int, s profile.UserService, shapes ...string) *Tracker {
	s.Queue = "shipping"
	t := New(Config{Run: "run", Profile: &profile.Profile{Service: s}})
	t.Wire(Wiring{Commits: allCommits(shapes), Clock: event.NewClock(), Enqueued: func(int64, bool) {}})
	t.requests, t.observer, t.route = make([]request, n), event.NopLoad{}, func(string, string) []string { return []string{s.Queue} }
	return t
}

func TestOrderTables_fromQueriesIfNoCommitNamesARequest(t *testing.T) {
	t.Parallel()
	s := profile.UserService{Committed: `select id from public."orders"`, Pending: "select key from outbox"}
	for want, shapes := range map[int][]string{1: {"log (insert)", "orders (insert), outbox (insert)"}, 2: {"orders (insert)", "outbox (update)", "outbox (insert)"}} {
		if got := trackerOf(0, s, shapes...).OrderTables(); !slices.Equal(got, []string{"orders", "outbox"}[:want]) {
			t.Errorf("%q: %q", shapes, got)
		}
	}
}

func TestRelayMetSlowCommit(t *testing.T) {
	t.Parallel()
	const apart, delay, lag = 33 * time.Millisecond, time.Second, 10 * time.Millisecond
	poll := func(period time.Duration) func(_, _ time.Duration) time.Duration {
		return func(commit, _ time.Duration) time.Duration { return commit.Truncate(period) + period }
	}
	inOrder := func(_, allUpToIt time.Duration) time.Duration { return allUpToIt + lag }
	for name, c := range map[string]struct {
		slowCommits int
		publishedAt func(commit, allUpToIt time.Duration) time.Duration
		want        bool
	}{
		"it passes the slow commit":       {1, poll(50 * time.Millisecond), true},
		"it sleeps through them":          {3, poll(5 * time.Second), false},
		"it wakes during a further one":   {9, poll(5 * time.Second), true},
		"it is behind":                    {9, func(commit, _ time.Duration) time.Duration { return commit + 2*time.Second }, false},
		"it has waited for three":         {3, inOrder, false},
		"it waits for every older commit": {6, inOrder, true},
		"no event names its request":      {3, func(_, _ time.Duration) time.Duration { return 0 }, true},
	} {
		tr := trackerOf(20*c.slowCommits+10, profile.UserService{})
		insert := &orders.Transaction{Shape: "orders (insert)", Inserts: map[string]int{"orders": 1}}
		var allUpToIt time.Duration
		for seq := range tr.requests {
			at := time.Duration(seq+1) * apart
			if seq%20 == 10 {
				at += delay
			}
			allUpToIt = max(allUpToIt, at)
			tr.Committed(int64(seq), at, insert)
			tr.requests[seq].PublishedAt = c.publishedAt(at, allUpToIt)
		}
		if overtaken, met := tr.Overtaken(), tr.RelayMetSlowCommit(); overtaken != int64(c.slowCommits) || met != c.want {
			t.Errorf("%s: %d overtaken, met: %v", name, overtaken, met)
		}
	}
}

func zipped(t *testing.T, data []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	must.Get(w.Write(data))(t)
	must.Do(t, w.Close())
	return b.Bytes()
}

func TestIdentify_compressedBatch(t *testing.T) {
	t.Parallel()
	id := func(seq int64) string { return envelope.Identity{Run: "run", Seq: seq}.MessageID(time.Time{}) + " " }
	tr := trackerOf(5, profile.UserService{})
	seq, o := tr.Identify(&envelope.Content{Body: zipped(t, []byte(id(3)+id(0)+id(2)+id(firstProbe)))})
	if others := slices.Collect(othersOf(&o)); seq != 3 || !slices.Equal(others, []int64{0, 2}) || tr.unreadable != nil {
		t.Errorf("%d and %v, %v", seq, others, tr.unreadable)
	}
	if tr.Identify(&envelope.Content{Body: zipped(t, make([]byte, attribution.MaxExpanded+1))}); !errors.Is(tr.unreadable, errExpands) {
		t.Errorf("beyond the limit: %v", tr.unreadable)
	}
}

func TestObserve_tellsRelayFromConsumer(t *testing.T) {
	t.Parallel()
	const relay, consumer, other = 1, 2, 3
	tr := trackerOf(1, profile.UserService{})
	observe := func(kind wiretap.Kind, connection int, id string) bool {
		origin := wiretap.Origin{EventID: id, Body: hashOf(id)}
		return tr.observe(&wiretap.Event{Kind: kind, At: time.Now().Add(time.Second), Connection: connection, Queue: "shipping", Origin: origin, Confirming: true}, false)
	}
	observe(wiretap.Published, relay, "a")
	observe(wiretap.Confirmed, relay, "a")
	observe(wiretap.Delivered, consumer, "a")
	if observe(wiretap.Published, consumer, "a") || observe(wiretap.Published, other, "a") {
		t.Error("a consumer's retry is the producer's")
	}
	if !observe(wiretap.Published, relay, "b") {
		t.Error("a second event is not the producer's while the consumer holds the first")
	}
	if tr.disconnected(relay, 0); !observe(wiretap.Published, other, "a") {
		t.Error("the copy of a restarted relay is not the producer's")
	}
	if e := tr.at(0).Events; len(e) != 2 || !e[0].Arrived || e[0].Publishes != 2 || e[1].Arrived || e[1].State != orders.Unconfirmed {
		t.Errorf("%+v", e)
	}
}
