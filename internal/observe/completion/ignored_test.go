package completion

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
)

func TestIgnoring(t *testing.T) {
	t.Parallel()
	base := &profile.Profile{}
	candidate := &profile.Profile{}
	full := func(p *profile.Profile, traceless ...int64) IgnoringRun {
		return IgnoringRun{Ignored: Ignored{Traceless: traceless}, Profile: p, Seed: 1, Messages: 100, WaitedInFull: true}
	}
	with := func(r IgnoringRun, change func(*IgnoringRun)) IgnoringRun {
		change(&r)
		return r
	}
	next := with(full(base, 5), func(r *IgnoringRun) { r.Seed = 2 })
	proof := []IgnoringRun{full(base, 3, 70), full(candidate, 3, 70)}
	for _, row := range []struct {
		name    string
		earlier []IgnoringRun
		run     IgnoringRun
		want    bool
	}{
		{"two runs agree", proof, next, true},
		{"a longer run agrees on the messages that both had", proof, with(full(base, 3, 70, 120), func(r *IgnoringRun) { r.Messages = 200 }), true},
		{"one run is no proof", proof[:1], next, false},
		{"nor is its repeat", []IgnoringRun{proof[0], proof[0]}, next, false},
		{"nor a run that did not wait", []IgnoringRun{proof[0], with(proof[1], func(r *IgnoringRun) { r.WaitedInFull = false })}, next, false},
		{"nor two runs that ignored nothing", []IgnoringRun{full(base), full(candidate)}, next, false},
		{"the sides ignore other messages", []IgnoringRun{full(base, 3), full(candidate, 3, 70)}, next, false},
		{"the other side of the pair handled this message", append(slices.Clone(proof), next), with(next, func(r *IgnoringRun) { r.Traceless = []int64{5, 6} }), false},
		{"a later pair has differed", append(slices.Clone(proof), next, with(next, func(r *IgnoringRun) { r.Traceless = nil })), with(next, func(r *IgnoringRun) { r.Seed = 3 }), false},
		{"no run has waited for a partial message", proof, with(next, func(r *IgnoringRun) { r.Partial = []int64{9} }), false},
	} {
		var ignoring Ignoring
		for _, r := range row.earlier {
			ignoring.Learn(r)
		}
		if got := ignoring.Expects(row.run); got != row.want {
			t.Errorf("%s: Expects is %v", row.name, got)
		}
		if ignoring.Refute(); ignoring.Expects(row.run) {
			t.Errorf("%s: still expected after a late write", row.name)
		}
	}
}

func TestWatcher_Ignored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var rows []Row
		done := &fakeDone{poll: func(context.Context) ([]Row, error) { return rows, nil }}
		w := watcherWith(3, WatcherConfig{Observer: event.NopWork{}, Done: done, SettledByService: func(int64, bool) {}})
		time.Sleep(time.Second)
		delivered := time.Now()
		see := func(kind wiretap.Kind, messages ...int64) {
			for _, seq := range messages {
				w.Observe(&wiretap.Event{Kind: kind, Queue: "work", Seq: seq, At: time.Now(), DeliveredAt: delivered})
			}
		}
		check := func(when string, wantIdle bool, want ...int64) {
			t.Helper()
			w.poll(t.Context(), false)
			got, idle := w.Ignored()
			if slices.Sort(got.Traceless); idle != wantIdle || !slices.Equal(got.Traceless, want) {
				t.Errorf("%s: idle is %v, with %v", when, idle, got)
			}
		}
		see(wiretap.Delivered, 0, 1, 2)
		see(wiretap.Acked, 0, 1)
		rows = []Row{{Seq: 0, At: time.Now()}}
		time.Sleep(lateAfter)
		check("while the service holds a message", false)
		see(wiretap.Acked, 2)
		check("just after the last ack", false)
		time.Sleep(lateAfter)
		check("later", true, 1, 2)
		before := w.Activity()
		if w.FinishesLate() {
			t.Error("late, although the only row was written at its ack")
		}
		rows = []Row{{Seq: 1, At: time.Now()}}
		check("after a late write", true, 2)
		if !w.FinishesLate() || w.Activity() == before {
			t.Error("the late write was not noticed")
		}
	})
}
