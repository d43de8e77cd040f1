package instances

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sys/notify"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
)

// An instance of each role is lost, by disconnecting or by going silent.
func TestLead_lostInstanceInvalidatesRun(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		end    func(*instance)
		within time.Duration
	}{
		"it is killed":    {func(i *instance) { i.link.abort() }, 0},
		"it says no more": {mute, readTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				x := newTestLead(t, 1, 2)
				worked := newDeliveries()
				ended, over := x.gathered(event.Load{event.NopLoad{}}, event.Work{worked})
				<-worked.came
				<-worked.came
				began := time.Now()
				lost := x.started(RoleWork)[0].instance
				row.end(lost)
				<-x.Lost()
				if took := time.Since(began); took > row.within {
					t.Errorf("the lead heard of it after %v, want %v", took, row.within)
				}
				if seq := <-worked.back; seq != 7 {
					t.Errorf("message %d is back at the broker, want the one that it had", seq)
				}
				over()
				f := &validate.Findings{}
				x.Report(&lifecycle.Facts{}, &result.Result{}, f)
				if found := f.All(); len(found) != 1 || found[0].Code != "instance-gone" || !strings.HasPrefix(found[0].Message(), lost.Name+" was lost at ") {
					t.Errorf("findings %v", found)
				}
				x.Close()
				for name, one := range ended {
					if err := <-one; (err != nil) != (name == lost.Name) {
						t.Errorf("%s ended with %v", name, err)
					}
				}
			})
		})
	}
}

func TestLead_reportsInstanceFindings(t *testing.T) {
	t.Parallel()
	slow, quick := &result.Latency{P50: 0.1}, &result.Latency{P50: 0.005}
	throttled := []result.Finding{{Severity: result.Error, Code: "throttled-cpu", What: "it was stopped"}}
	for name, row := range map[string]struct {
		member  *member
		sojourn *result.Latency
		want    string // code
	}{
		"a clock that is right":                   {&member{status: status{MaxClockError: time.Millisecond}}, quick, ""},
		"a clock that is wrong":                   {&member{status: status{MaxClockError: 2 * time.Millisecond}}, quick, "clocks-apart"},
		"one that is wrong by little of the time": {&member{status: status{MaxClockError: 2 * time.Millisecond}}, slow, ""},
		"one where nothing was measured":          {&member{status: status{MaxClockError: time.Hour}}, nil, ""},
		"events that come late":                   {&member{peakEventDelay: 100*time.Millisecond + 1}, slow, "events-late"},
		"a process that had too little":           {&member{outcome: finalReport{Findings: throttled}}, slow, "throttled-cpu"},
	} {
		f := &validate.Findings{}
		row.member.Name = "a"
		row.member.addFindings(row.sojourn, f)
		switch found := f.All(); {
		case len(found) == 0 && row.want == "":
		case len(found) != 1 || found[0].Code != row.want || found[0].Severity != result.Error || !found[0].IsHostIssue() || !strings.Contains(found[0].Message(), "a"):
			t.Errorf("%s: findings %v, want %q", name, found, row.want)
		}
	}
}

func TestJoin_stopsGracefullyWithoutLead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 1, 1)
		ended, over := x.gathered(event.Load{event.NopLoad{}}, event.Work{event.NopWork{}})
		synctest.Wait()
		_ = x.port.Close() // like a killed process: closed sockets, and no message
		for _, m := range append(x.withRole(RoleLoad), x.withRole(RoleWork)...) {
			m.link.abort()
		}
		for name, one := range ended {
			if err := <-one; !errors.Is(err, ErrLost) {
				t.Errorf("%s ended with %v", name, err)
			}
		}
		for _, a := range append(x.started(RoleLoad), x.started(RoleWork)...) {
			select {
			case <-a.stopped:
			default:
				t.Errorf("%s was not stopped", a.Name)
			}
		}
		over()
		x.Close()
	})
}

// The instance has more events than its buffer holds.
func TestJoin_flushesEventsOnAbort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 0, 1)
		x.last = func(a *testShare) {
			for range 20 {
				a.events.BreakerChanged(strings.Repeat("x", 1<<20), time.Second)
			}
		}
		ended, over := x.gathered(event.Load{event.NopLoad{}}, event.Work{event.NopWork{}})
		x.Close()
		for name, one := range ended {
			if err := <-one; err != nil {
				t.Errorf("%s ended with %v", name, err)
			}
		}
		over()
	})
}

func TestJoin_interrupted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 1, 0)
		ctx, interrupt := context.WithCancelCause(t.Context())
		pressed := errors.New("pressed")
		one := x.join(ctx, RoleLoad, "a", nil)
		must.Do(t, x.AwaitMembers(t.Context(), x.task))
		interrupt(pressed)
		if err := <-one; !errors.Is(err, pressed) {
			t.Errorf("it ended with %v", err)
		}
		<-x.Lost()
		f := &validate.Findings{}
		x.Report(&lifecycle.Facts{}, &result.Result{}, f)
		if found := f.All(); len(found) != 1 || !strings.Contains(found[0].Message(), "its last publishes may be missing") {
			t.Errorf("findings %v", found)
		}
		x.Close()
	})
}

// slowObserver takes a long time over each message.
type slowObserver struct {
	event.NopLoad
	takes time.Duration
}

func (s slowObserver) Arrived(event.Arrival) { time.Sleep(s.takes) }

func TestLead_slowObserverLosesNoInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 2, 0)
		ended, over := x.gathered(event.Load{slowObserver{takes: 2 * readTimeout}}, nil)
		over()
		f := &validate.Findings{}
		x.Report(&lifecycle.Facts{}, &result.Result{}, f)
		for _, found := range f.All() {
			if found.Code != "events-late" {
				t.Errorf("finding %s: %s", found.Code, found.Message())
			}
		}
		for _, m := range x.allMembers() {
			if n := m.tally.offered.Load(); n != 1 || !notify.IsClosed(m.done) {
				t.Errorf("%s has told of %d messages, and of its end: %v", m.Name, n, notify.IsClosed(m.done))
			}
		}
		x.Close()
		for name, one := range ended {
			if err := <-one; err != nil {
				t.Errorf("%s ended with %v", name, err)
			}
		}
	})
}
