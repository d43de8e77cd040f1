package completion

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/account"
)

// scenario plays what a service does with message 0 to a watcher and a real ledger. Each step takes
// a second.
type scenario struct {
	*Watcher
	ledger    *ledger.Ledger
	rows      []Row
	delivered map[string]time.Time // by queue
}

func play(t *testing.T, mode, steps string) *scenario {
	t.Helper()
	s := &scenario{ledger: ledger.New([]string{"5s"}, 0, 0), delivered: map[string]time.Time{}}
	cfg := WatcherConfig{
		Base: event.NewClock(), Observer: s.ledger, SetDepths: s.ledger.SetDepths, SettledByService: s.ledger.SettledByService,
		Plan: &topology.Plan{Work: "work", Tiers: []topology.Tier{{Name: "5s", Queues: []topology.TierQueue{{Queue: "retry", Delay: 5 * time.Second}}}}},
		Done: &fakeDone{poll: func(context.Context) ([]Row, error) { return s.rows, nil }},
	}
	switch mode {
	case "outside":
		cfg.SettledByService = nil
	case "unchecked":
		cfg.Done = &Unchecked{Ledger: s.ledger}
	}
	s.Watcher = NewWatcher(cfg)
	s.ledger.SetPoller(s.Polled)
	s.SetDepths(0, ledger.QueueDepths{})
	load := event.Load{s.ledger, s.Watcher}
	load.Arrived(event.Arrival{})
	load.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
	for step := range strings.FieldsSeq(steps) {
		time.Sleep(time.Second)
		s.step(t, step)
	}
	s.poll(t.Context(), false)
	s.poll(t.Context(), false)
	return s
}

// step plays one step: an action, and after a colon a queue other than the work queue.
func (s *scenario) step(t *testing.T, step string) {
	t.Helper()
	verb, queue, named := strings.Cut(step, ":")
	if !named {
		queue = "work"
	}
	e := wiretap.Event{At: time.Now(), Queue: queue, RoutingKey: queue, DeliveredAt: s.delivered[queue]}
	e.Kind = map[string]wiretap.Kind{
		"get": wiretap.Delivered, "auto": wiretap.Delivered, "ack": wiretap.Acked, "reject": wiretap.Rejected, "requeue": wiretap.Rejected,
		"release": wiretap.Released, "copy": wiretap.Published, "blind": wiretap.Blind,
	}[verb]
	e.AutoAck, e.Requeue, e.Text = verb == "auto", verb == "requeue", verb
	switch verb {
	case "get", "auto":
		s.delivered[queue] = e.At
	case "row":
		s.rows = append(s.rows, Row{At: e.At})
	case "undated":
		s.rows = append(s.rows, Row{})
	case "republish":
		s.Sent(event.Sent{Republish: true})
	case "nacked":
		s.Settled(event.Settled{Outcome: broker.Nacked})
	case "poll":
		s.poll(t.Context(), false)
	}
	s.Observe(&e)
}

func (s *scenario) history(problems account.Problem) *lifecycle.History {
	return s.History(&lifecycle.Facts{Drained: true, Exceptions: slices.Values([]account.Exception{{Problems: problems}})})
}

func TestWatcher_wireCounts(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		steps                       string
		delivered, returns, retries int64
	}{
		"plain":                        {"get row ack", 1, 0, 0},
		"requeue loop":                 {"get requeue get requeue get row ack", 3, 2, 2},
		"lost channel":                 {"get release get row ack", 2, 1, 0},
		"retry queue":                  {"get copy:retry ack get row ack", 2, 1, 1},
		"retry by an unknown route":    {"get copy:later ack get row ack", 2, 1, 1},
		"retry by dead-lettering":      {"get reject get row ack", 2, 1, 1},
		"retry after an early ack":     {"auto copy:later auto row", 2, 1, 1},
		"copy overtakes the ack":       {"get copy get ack row", 2, 1, 1},
		"consumed delay queue":         {"get copy:a.DQ ack get:a.DQ release:a.DQ get:a.DQ copy ack:a.DQ get row ack", 2, 1, 1},
		"unknown delay queue, twice":   {"get copy:d ack get:d copy ack:d get copy:d ack get:d copy ack:d get row ack", 3, 2, 2},
		"two services in a row":        {"get copy:next ack get:next row ack:next", 1, 0, 0},
		"loop in the second service":   {"get copy:next ack get:next requeue:next get:next row ack:next", 2, 1, 1},
		"retry of a done message":      {"get row poll copy:retry ack get ack", 2, 1, 1},
		"output event":                 {"get row copy:event ack", 1, 0, 0},
		"duplicate of a done message":  {"get row ack poll get ack", 2, 1, 0},
		"replay":                       {"get row ack poll republish get ack", 2, 0, 0},
		"replay of a rejected message": {"get reject republish get row ack", 2, 0, 0},
		"replay and retry":             {"get copy:retry ack republish get row ack get ack", 3, 1, 1},
		"retry after a nacked publish": {"nacked republish get copy:later ack get row ack", 2, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := play(t, "wire", row.steps)
			c, v := s.ledger.Counts(), s.ledger.View(time.Minute)
			if c.Delivered != row.delivered || c.RetryDeliveries != row.returns || c.Retried != row.retries || c.Distinct != 1 || c.Applied != 1 {
				t.Errorf("%s: %d deliveries, %d returns, %d retries, %d applied; want %+v", name, c.Delivered, c.RetryDeliveries, c.Retried, c.Applied, row)
			}
			if v.Backlog+v.Held+v.RetryDebt+v.Unreported != 0 || v.Unsettled != 0 || s.Incomplete() != "" {
				t.Errorf("%s: %+v is left, incomplete %q", name, v, s.Incomplete())
			}
		})
	}
}

func TestWatcher_messageAges(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		mode, steps string
		problems    account.Problem
		seconds     float64
		done        int64
	}{
		"row before a late ack":      {"wire", "get row wait ack wait", 0, 4, 1},
		"row after an early ack":     {"wire", "get ack poll wait row wait", 0, 5, 1},
		"row after an automatic ack": {"wire", "auto poll row wait", 0, 3, 1},
		"undated row":                {"wire", "get undated ack wait", 0, 3, 1},
		"undated row, early ack":     {"wire", "auto wait poll undated", 0, 3, 1},
		"discarded":                  {"wire", "get ack wait wait", account.Lost, 2, 0},
		"parked by a copy":           {"wire", "get copy:error ack wait", account.Parked, 3, 0},
		"stuck in a retry queue":     {"wire", "get copy:later ack wait", account.Stuck, 60, 0},
		"slow poll":                  {"outside", "wait row wait wait", 0, 2, 1},
		"lost unseen":                {"outside", "wait wait", account.Lost, 0, 0},
		"settled":                    {"unchecked", "get requeue get ack wait", 0, 4, 1},
		"settled long ago":           {"unchecked", "get ack" + strings.Repeat(" poll", 40) + " get ack", 0, 2, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := play(t, row.mode, row.steps)
			if v := s.ledger.View(time.Minute); v.Held != 0 {
				t.Errorf("%s: %d held", name, v.Held)
			}
			h := s.history(row.problems)
			if _, done := h.Count(0, time.Minute); h.MaxAge(time.Minute).Seconds() != row.seconds || done != row.done || h.Undated {
				t.Errorf("%s: age %v, %d done, undated %t; want %+v", name, h.MaxAge(time.Minute), done, h.Undated, row)
			}
		})
	}
}

// TestWatcher_liveAgeReachesThatOfTheHistory polls and takes a view after each step.
func TestWatcher_liveAgeReachesThatOfTheHistory(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		mode, steps string
		seconds     float64
	}{
		"done between two views":  {"wire", "get row ack", 3},
		"done, seen from outside": {"outside", "wait row", 2},
		"row after an early ack":  {"wire", "get ack wait wait row", 5},
		"lost":                    {"wire", "get ack wait wait wait wait", 2},
		"settled":                 {"unchecked", "get ack wait", 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := play(t, row.mode, "")
			var highest, last time.Duration
			for step := range strings.FieldsSeq(row.steps + " wait") {
				time.Sleep(time.Second)
				s.step(t, step)
				s.poll(t.Context(), false)
				last = s.ledger.View(s.cfg.Base.Now()).Unsettled
				highest = max(highest, last)
			}
			if final := s.history(0).MaxAge(time.Minute); highest != final || final.Seconds() != row.seconds || last != 0 {
				t.Errorf("%s: live age up to %v and %v at the end, final %v; want %v s, and 0 at the end", name, highest, last, final, row.seconds)
			}
		})
	}
}

func TestWatcher_undatedRowHasNoAge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if s := play(t, "outside", "undated"); !s.history(0).Undated || s.ledger.Counts().Delivered != 0 {
			t.Error("want an undated history, and no delivery")
		}
	})
}

func TestWatcher_Incomplete(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]string{"get blind row": "blind", "row": "did not pass the proxy"} {
		synctest.Test(t, func(t *testing.T) {
			if s := play(t, "wire", steps); !strings.Contains(s.Incomplete(), want) || s.Polled().Wire || s.ledger.Counts().Applied != 1 {
				t.Errorf("%s: incomplete %q, want %q, and the message applied", steps, s.Incomplete(), want)
			}
		})
	}
}

func TestWatcher_unfinishedUntilTheFirstAttemptEnds(t *testing.T) {
	t.Parallel()
	const never = 59
	for name, row := range map[string]struct {
		steps    string
		problems account.Problem
		seconds  int
	}{
		"in the prefetch":             {"get wait wait row ack", 0, 5},
		"in the service's memory":     {"auto poll wait wait row", 0, 5},
		"retried by a queue":          {"get copy:retry ack wait get row ack", 0, 2},
		"retry held by the service":   {"get copy ack get wait wait row ack", 0, 2},
		"still in a retry queue":      {"get copy:later ack wait", account.Stuck, 2},
		"parked":                      {"get wait reject", account.Parked, 3},
		"in the next service's queue": {"get copy:next ack get:next release:next", account.Stuck, never},
		"never delivered":             {"wait", account.Stuck, never},
		"ignored":                     {"get wait ack", 0, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := play(t, "wire", row.steps).history(row.problems)
			h.Attempted(10*time.Millisecond, 10*time.Millisecond) // a later message, which takes no time

			var times []time.Duration
			for second := range never {
				times = append(times, time.Duration(second)*time.Second+500*time.Millisecond)
			}
			counts, _ := h.Unfinished(times, false)
			if seconds := len(slices.DeleteFunc(counts, func(n float64) bool { return n == 0 })); seconds != row.seconds {
				t.Errorf("%s: unfinished for %d s, want %d s", name, seconds, row.seconds)
			}
		})
	}
}
