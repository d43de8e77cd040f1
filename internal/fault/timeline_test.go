package fault_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/fault"
)

const sec = time.Second

var (
	errInject = errors.New("it would not break")
	errHeal   = errors.New("it would not mend")
)

// scripted is a slow fault that records when it was called.
type scripted struct {
	name               string
	inject, heal       error
	injectFor, healFor time.Duration
	unavailable        bool
	marks              func() []fault.Evidence

	base  *event.Clock
	mu    sync.Mutex
	calls []string
}

func (s *scripted) note(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, fmt.Sprintf("%s@%v", what, s.base.Now()))
}

func (s *scripted) Kind() string { return s.name }

func (s *scripted) Available() error {
	if s.unavailable {
		return fmt.Errorf("%w: by the script", fault.ErrUnavailable)
	}
	return nil
}

func (s *scripted) Inject(ctx context.Context) error {
	s.note("inject")
	return s.take(ctx, s.injectFor, s.inject)
}

func (s *scripted) Heal(ctx context.Context) error {
	s.note("heal")
	return s.take(ctx, s.healFor, s.heal)
}

func (s *scripted) take(ctx context.Context, d time.Duration, err error) error {
	select {
	case <-time.After(d):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *scripted) Evidence() []fault.Evidence {
	if s.marks == nil {
		return nil
	}
	return s.marks()
}

// stage is a timeline and the events that it emitted.
type stage struct {
	base     *event.Clock
	timeline *fault.Timeline

	mu      sync.Mutex
	changes []string
}

// loadEnd is when a stage's load ends: long after most faults.
const loadEnd = 20 * sec

func newStage(entries ...fault.Entry) *stage {
	s := &stage{base: event.NewClock()}
	for _, e := range entries {
		e.Fault.(*scripted).base = s.base
	}
	s.timeline = fault.NewTimeline(s.base, loadEnd, entries, func(kind, _ string, active bool, at time.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.changes = append(s.changes, fmt.Sprintf("%s %v@%v", kind, active, at))
	})
	return s
}

func want(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestTimeline_injectsAndHealsOnSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &scripted{name: "f", injectFor: sec, healFor: 2 * sec}
		s := newStage(fault.Entry{Fault: f, From: 5 * sec, For: 10 * sec})
		s.timeline.Run(t.Context())
		want(t, "calls", f.calls, []string{"inject@5s", "heal@16s"})
		want(t, "changes", s.changes, []string{"f true@5s", "f false@18s"})
		got := s.timeline.Windows()
		if len(got) != 1 || got[0].Kind != "f" || got[0].Start != 5*sec || got[0].End != 18*sec || got[0].Err != nil {
			t.Errorf("windows %+v, want 5s to 18s, where it was shown to be healthy", got)
		}
	})
}

func TestTimeline_acceptsLateEvidence(t *testing.T) {
	t.Parallel()
	for reportedAfter, want := range map[time.Duration]bool{0: true, 2 * sec: true, 4 * sec: false} {
		synctest.Test(t, func(t *testing.T) {
			f := &scripted{name: "f"}
			f.marks = func() []fault.Evidence {
				reconnects := 0.0
				if f.base.Now() >= 6*sec+reportedAfter {
					reconnects = 1
				}
				return []fault.Evidence{{Name: "reconnects", Value: reconnects}}
			}
			s := newStage(fault.Entry{Fault: f, From: 5 * sec, For: sec})
			s.timeline.Run(t.Context())
			if w := s.timeline.Windows()[0]; w.HadEffect() != want || w.End != 6*sec {
				t.Errorf("a mark %v after the fault: felt %v, end %v; want %v, and the end at 6s", reportedAfter, w.HadEffect(), w.End, want)
			}
		})
	}
}

func TestTimeline_ignoresEvidenceAfterNextFault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first, second := &scripted{name: "first"}, &scripted{name: "second"}
		marks := func() []fault.Evidence {
			reconnects := 0.0
			if first.base.Now() >= 7500*time.Millisecond { // half a second into the second
				reconnects = 1
			}
			return []fault.Evidence{{Name: "reconnects", Value: reconnects}}
		}
		first.marks, second.marks = marks, marks
		s := newStage(fault.Entry{Fault: first, From: 5 * sec, For: sec}, fault.Entry{Fault: second, From: 7 * sec, For: sec})
		s.timeline.Run(t.Context())
		if w := s.timeline.Windows(); w[0].HadEffect() || !w[1].HadEffect() {
			t.Errorf("windows %+v, want the second to be felt alone", w)
		}
	})
}

func TestTimeline_overlapsFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		long, short := &scripted{name: "long"}, &scripted{name: "short"}
		s := newStage(fault.Entry{Fault: long, From: sec, For: 10 * sec}, fault.Entry{Fault: short, From: 3 * sec, For: sec})
		s.timeline.Run(t.Context())
		want(t, "changes", s.changes, []string{"long true@1s", "short true@3s", "short false@4s", "long false@11s"})
		if got := s.timeline.Windows(); len(got) != 2 || got[0].Kind != "long" || got[1].Kind != "short" {
			t.Errorf("windows %+v, want them in the order of the profile", got)
		}
	})
}

func TestTimeline_waitsForSameServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow, beside, next := &scripted{name: "slow", healFor: 10 * sec}, &scripted{name: "beside"}, &scripted{name: "next"}
		elsewhere := &scripted{name: "elsewhere"}
		s := newStage(fault.Entry{Fault: next, From: 5 * sec, For: sec, Server: "a"}, fault.Entry{Fault: slow, From: sec, For: 4 * sec, Server: "a"},
			fault.Entry{Fault: beside, From: 3 * sec, For: 4 * sec, Server: "a"}, fault.Entry{Fault: elsewhere, From: 8 * sec, For: sec, Server: "b"})
		s.timeline.Run(t.Context())
		want(t, "changes", s.changes, []string{
			"slow true@1s", "beside true@3s", "beside false@7s", "elsewhere true@8s", "elsewhere false@9s", "slow false@15s", "next true@15s", "next false@16s",
		})
	})
}

// TestTimeline_skipsFaultAfterLoad covers a fault that heals just before the load ends, and one
// that heals exactly then.
func TestTimeline_skipsFaultAfterLoad(t *testing.T) {
	t.Parallel()
	for healed, wanted := range map[time.Duration][]string{
		loadEnd - 1: {"slow true@1s", "slow false@19.999999999s", "next true@19.999999999s", "next false@20.999999999s"},
		loadEnd:     {"slow true@1s", "slow false@20s"},
	} {
		t.Run(healed.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				slow, next := &scripted{name: "slow", healFor: healed - 2*sec}, &scripted{name: "next"}
				s := newStage(fault.Entry{Fault: slow, From: sec, For: sec, Server: "a"}, fault.Entry{Fault: next, From: 3 * sec, For: sec, Server: "a"})
				s.timeline.Run(t.Context())
				want(t, "changes", s.changes, wanted)
				if late := s.timeline.TooLate(); len(late) != 2-len(s.timeline.Windows()) || (len(late) == 1 && late[0] != "next") {
					t.Errorf("too late %v of windows %+v", late, s.timeline.Windows())
				}
			})
		})
	}
}

func TestTimeline_skipsWaitingFaultOnStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow, next := &scripted{name: "slow", healFor: 10 * sec}, &scripted{name: "next"}
		s := newStage(fault.Entry{Fault: slow, From: sec, For: sec, Server: "a"}, fault.Entry{Fault: next, From: 3 * sec, For: sec, Server: "a"})
		ctx, stop := context.WithTimeout(t.Context(), 5*sec)
		defer stop()
		s.timeline.Run(ctx)
		want(t, "changes", s.changes, []string{"slow true@1s", "slow false@12s"})
	})
}

func TestTimeline_healsActiveFaultOnStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &scripted{name: "f", healFor: sec}
		s := newStage(fault.Entry{Fault: f, From: 5 * sec, For: 10 * sec})
		ctx, stop := context.WithTimeout(t.Context(), 7*sec)
		defer stop()
		s.timeline.Run(ctx)
		want(t, "calls", f.calls, []string{"inject@5s", "heal@7s"})
		if got := s.timeline.Windows(); len(got) != 1 || got[0].End != 8*sec || got[0].Err != nil || !got[0].Truncated {
			t.Errorf("windows %+v, want one, healed at 8s in spite of the stop", got)
		}
	})
}

func TestTimeline_skipsPendingFaultOnStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &scripted{name: "f"}
		s := newStage(fault.Entry{Fault: f, From: 5 * sec, For: sec})
		ctx, stop := context.WithTimeout(t.Context(), 5*sec-1)
		defer stop()
		s.timeline.Run(ctx)
		if len(f.calls)+len(s.changes)+len(s.timeline.Windows()) != 0 {
			t.Errorf("calls %v, changes %v, windows %v; want none", f.calls, s.changes, s.timeline.Windows())
		}
	})
}

// TestTimeline_skipsAllAfterEarlyStop includes a fault that is already overdue.
func TestTimeline_skipsAllAfterEarlyStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &scripted{name: "f"}
		s := newStage(fault.Entry{Fault: f, From: 0, For: sec})
		ctx, stop := context.WithCancel(t.Context())
		stop()
		for range 100 {
			s.timeline.Run(ctx)
		}
		if len(f.calls) != 0 {
			t.Errorf("calls %v after the stop", f.calls)
		}
	})
}

func TestTimeline_recordsErrors(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fault *scripted
		is    []error
		not   []error
		end   time.Duration
	}{
		"it could not be injected": {&scripted{inject: errInject}, []error{errInject}, []error{fault.ErrNotHealed}, sec},
		"it could not be healed":   {&scripted{heal: errHeal}, []error{errHeal, fault.ErrNotHealed}, nil, 11 * sec},
		"neither":                  {&scripted{inject: errInject, heal: errHeal}, []error{errInject, errHeal, fault.ErrNotHealed}, nil, sec},
		"healing hangs":            {&scripted{healFor: time.Hour}, []error{fault.ErrNotHealed, context.DeadlineExceeded}, nil, 71 * sec},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				row.fault.name = "f"
				s := newStage(fault.Entry{Fault: row.fault, From: sec, For: 10 * sec})
				s.timeline.Run(t.Context())
				got := s.timeline.Windows()
				if len(got) != 1 || got[0].End != row.end {
					t.Fatalf("windows %+v, want one that ends at %v", got, row.end)
				}
				for _, e := range row.is {
					if !errors.Is(got[0].Err, e) {
						t.Errorf("%v is not %v", got[0].Err, e)
					}
				}
				for _, e := range row.not {
					if errors.Is(got[0].Err, e) {
						t.Errorf("%v is %v", got[0].Err, e)
					}
				}
				if len(row.fault.calls) != 2 {
					t.Errorf("calls %v, want a heal whatever happened", row.fault.calls)
				}
				if len(s.changes) != 2 {
					t.Errorf("changes %v, want a begin and an end", s.changes)
				}
			})
		})
	}
}

func TestTimeline_evidenceIsDelta(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var base *event.Clock
		f := &scripted{name: "f", healFor: sec, marks: func() []fault.Evidence {
			return []fault.Evidence{{Name: "seconds", Value: base.Now().Seconds()}, {Name: "still", Value: 42}}
		}}
		s := newStage(fault.Entry{Fault: f, From: 5 * sec, For: 10 * sec})
		base = s.base
		s.timeline.Run(t.Context())
		got := s.timeline.Windows()[0]
		if wanted := []fault.Evidence{{Name: "seconds", Value: 11}, {Name: "still", Value: 0}}; !slices.Equal(got.Evidence, wanted) {
			t.Errorf("evidence %v, want %v: from before it was injected until it was healed", got.Evidence, wanted)
		}
		if !got.HadEffect() {
			t.Error("a fault with a mark that moved was not felt")
		}
	})
}

func TestWindow_HadEffect(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		evidence []fault.Evidence
		want     bool
	}{
		"no marks":                {nil, false},
		"marks that did not move": {[]fault.Evidence{{Name: "a"}, {Name: "b"}}, false},
		"one that moved":          {[]fault.Evidence{{Name: "a"}, {Name: "b", Value: 1}}, true},
		"what was done":           {[]fault.Evidence{{Name: "a", Value: 1, Informative: true}}, false},
		"one that fell":           {[]fault.Evidence{{Name: "a", Value: -1}}, false},
	} {
		if got := (fault.Window{Evidence: row.evidence}).HadEffect(); got != row.want {
			t.Errorf("%s: felt is %v", name, got)
		}
	}
}

func TestTimeline_Available(t *testing.T) {
	t.Parallel()
	s := newStage(fault.Entry{Fault: &scripted{name: "a"}}, fault.Entry{Fault: &scripted{name: "b", unavailable: true}})
	if err := s.timeline.Available(); !errors.Is(err, fault.ErrUnavailable) {
		t.Errorf("Available returned %v", err)
	}
	if err := newStage(fault.Entry{Fault: &scripted{name: "a"}}).timeline.Available(); err != nil {
		t.Errorf("Available returned %v", err)
	}
}

func TestTimeline_prolongsAFaultUntilItHasHit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		hitAt, healedBy time.Duration
		idle, missed    bool
	}{
		"in its window":       {hitAt: 2 * sec, healedBy: 3 * sec},
		"later":               {hitAt: 9 * sec, healedBy: 10 * sec},
		"never":               {hitAt: time.Hour, healedBy: 4*sec + fault.MaxWait, missed: true},
		"nothing left to hit": {hitAt: time.Hour, healedBy: loadEnd + 3*sec, idle: true, missed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s *stage
			f := &scripted{name: "f", marks: func() []fault.Evidence { return []fault.Evidence{{Value: s.base.Now().Seconds()}} }}
			s = newStage(fault.Entry{Fault: f, From: sec, For: 2 * sec, HasHit: func(context.Context) bool { return s.base.Now() >= row.hitAt }})
			s.timeline.Idle = func() bool { return row.idle }
			s.timeline.Run(t.Context())
			if w := s.timeline.Windows()[0]; w.End > row.healedBy || w.End <= row.healedBy-sec || w.HadEffect() == row.missed {
				t.Errorf("%s: %+v", name, w)
			}
		})
	}
}
