package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/writes"
)

// machine has the lanes of a test. Each run takes a second of the fake clock.
type machine struct {
	t   *testing.T
	end func(job Job, crowded bool) Result // called at the end of a run; nil passes

	mu       sync.Mutex
	running  map[*fakeLane]*bool // whether the run of a lane has had a neighbour
	peak     int
	runs     []string // in the order of their ends
	profiles map[string]string
}

type fakeLane struct {
	Runner
	*machine
}

func (*fakeLane) Prepare(context.Context, *profile.Profile) (bool, error) { return false, nil }

func (l *fakeLane) Run(_ context.Context, job Job, _ string) Result {
	crowded := new(false)
	if !job.Nested {
		crowded = l.enter(job)
	}
	time.Sleep(time.Second)
	l.mu.Lock()
	wasCrowded := *crowded
	l.mu.Unlock()
	o := Result{Status: Pass}
	if l.end != nil {
		o = l.end(job, wasCrowded)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !job.Nested {
		delete(l.running, l)
	}
	l.runs, o.Name, o.Attempts = append(l.runs, job.Name), job.Name, 1
	return o
}

func (l *fakeLane) enter(job Job) *bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running[l] != nil {
		l.t.Errorf("%s got a lane that is busy", job.Name)
	}
	l.running[l] = new(false)
	for _, crowded := range l.running {
		*crowded = len(l.running) > 1
	}
	l.peak, l.profiles[job.Name] = max(l.peak, len(l.running)), string(profile.Marshal(job.Profile))
	return l.running[l]
}

func (m *machine) series(t *testing.T, lanes int) *Series {
	t.Helper()
	m.t, m.running, m.profiles = t, map[*fakeLane]*bool{}, map[string]string{}
	s := &Series{Runner: &fakeLane{machine: m}}
	for range lanes - 1 {
		s.Lanes = append(s.Lanes, &fakeLane{machine: m})
	}
	return s
}

// drill runs some drills of a suite, or all.
func (m *machine) drill(ctx context.Context, t *testing.T, lanes int, suite testSuite, names ...string) []Result {
	t.Helper()
	s := m.series(t, lanes)
	s.RunSuite(ctx, suite.Suite, suite.Select(names), false, func(d *ServiceDrill) (*profile.Profile, string, error) {
		p, skip := suite.derive(t, d.Name)
		return p, skip, nil
	})
	return s.Results
}

func verdicts(all []Result) (lines []string) {
	for _, o := range all {
		lines = append(lines, fmt.Sprint(o.Name, " ", o.Status, " ", o.Attempts))
	}
	return lines
}

// teach gives each run the result from which later drills learn the retry and the parking queue.
func teach(job Job, _ bool) Result {
	job.Trial.Result = published()
	switch job.Name {
	case trial.PoisonMessage:
		job.Trial.Result.Messages = result.Messages{Parked: 9, Queues: []result.QueueAtEnd{{Name: "dead", Role: result.RoleParking, Messages: 9}}}
	case trial.DatabaseOutage:
		job.Trial.Result = published(result.ServicePublishes{RoutingKey: "work.DQ", Published: 9}, result.ServicePublishes{RoutingKey: "dead", Published: 1})
	}
	return Result{Status: Pass}
}

func TestLanes_changeNeitherSettingsNorOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one := &machine{end: teach}
		want := verdicts(one.drill(t.Context(), t, 1, newSuite(t, "seed=1")))
		for _, lanes := range []int{3, 17} {
			many := &machine{end: teach}
			if got := verdicts(many.drill(t.Context(), t, lanes, newSuite(t, "seed=1"))); !slices.Equal(got, want) || many.peak < 3 || many.peak > lanes {
				t.Errorf("%d lanes: %d ran at once, with the outcomes %q, want %q", lanes, many.peak, got, want)
			}
			for name, p := range one.profiles {
				if many.profiles[name] != p {
					t.Errorf("%d lanes: %s has the profile\n%s\nwant\n%s", lanes, name, many.profiles[name], p)
				}
			}
		}
	})
}

func TestServiceDrills_readOnlyWhatTheyWaitFor(t *testing.T) {
	t.Parallel()
	for _, d := range ServiceDrills() {
		for _, resultOf := range []func(name string) *result.Result{
			func(string) *result.Result { return published() },
			func(name string) *result.Result {
				job := Job{Name: name, Trial: &Trial{}}
				teach(job, false)
				return job.Trial.Result
			},
		} {
			all, awaited := newSuite(t, "seed=1"), newSuite(t, "seed=1")
			for _, other := range ServiceDrills() {
				all.learnFromRun(&Result{Name: other.Name}, resultOf(other.Name))
				if other.Name == trial.SteadyLoad || slices.Contains(d.reads, other.Name) {
					awaited.learnFromRun(&Result{Name: other.Name}, resultOf(other.Name))
				}
			}
			if got, want := fmt.Sprint(awaited.Settings(&d)), fmt.Sprint(all.Settings(&d)); got != want {
				t.Errorf("%s has %s, but after all drills %s", d.Name, got, want)
			}
		}
	}
}

func TestLanes_repeatAloneWhatDidNotPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &machine{end: func(job Job, crowded bool) Result {
			switch {
			case job.Name == "duplicate-delivery", crowded && job.Name == trial.PoisonMessage:
				job.Trial.Result = published() // with this result, parking-unavailable is skipped
				return Result{Status: Fail, ExitCode: result.ExitBroken, Summary: "lost"}
			case crowded && job.Name == "rolling-restart":
				return Result{Status: Inconclusive}
			default:
				return teach(job, crowded)
			}
		}}
		all := m.drill(t.Context(), t, 3, newSuite(t), "duplicate-delivery", "crash-before-ack", "parking-unavailable")
		want := []string{"duplicate-delivery fail 2", "crash-before-ack pass 1", "parking-unavailable pass 1"}
		if got := verdicts(all); !slices.Equal(got, want) || !slices.Equal(all[0].Earlier, []string{"fail: " + RepeatedAlone + " (lost)"}) {
			t.Errorf("outcomes %q, want %q; earlier: %q", got, want, all[0].Earlier)
		}
		all = m.drill(t.Context(), t, 3, newSuite(t), "crash-before-ack", "rolling-restart")
		if got := verdicts(all); got[1] != "rolling-restart pass 2" {
			t.Errorf("outcomes %q, want a pass at the second attempt", got)
		}
	})
}

func TestLanes_passAloneUndoesNoLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &machine{end: func(job Job, crowded bool) Result {
			switch {
			case !crowded:
				return Result{Status: Pass}
			case job.Name == "crash-before-ack":
				return Result{Status: Fail, ExitCode: result.ExitBroken, Summary: "lost"}
			default:
				return Result{Status: Fail, ExitCode: result.ExitMissed, Summary: "stalled"}
			}
		}}
		all := m.drill(t.Context(), t, 2, newSuite(t), "crash-before-ack", "rolling-restart")
		if got, want := verdicts(all), []string{"crash-before-ack inconclusive 2", "rolling-restart pass 2"}; !slices.Equal(got, want) || all[0].ExitCode != result.ExitInvalid {
			t.Errorf("outcomes %q, want %q: %+v", got, want, all[0])
		}
	})
}

func TestLanes_interruptLeavesNoUnconfirmedFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond) // during the third drill after steady-load
		defer cancel()
		m := &machine{end: func(job Job, _ bool) Result {
			if job.Name == "duplicate-delivery" {
				return Result{Status: Fail, ExitCode: result.ExitBroken, Summary: "lost"}
			}
			return Result{Status: Pass}
		}}
		o := m.drill(ctx, t, 2, newSuite(t), "duplicate-delivery", "crash-before-ack", "rolling-restart")[0]
		if o.Status != Inconclusive || o.ExitCode != result.ExitInterrupted || !strings.HasSuffix(o.Line(), "beside other drills: lost") || len(m.runs) != 4 {
			t.Errorf("outcome %+v, after the runs %q", o, m.runs)
		}
	})
}

func TestLanes_shareReferenceRuns_butNotWithRepeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		order := writes.FirstMessages(5)
		m := &machine{}
		m.end = func(job Job, crowded bool) Result {
			p := job.Pairing
			if job.Nested {
				p.Record(&writes.Tally{Order: p.Order})
				return Result{}
			}
			p.Lock.Lock()
			defer p.Lock.Unlock()
			for !p.IsSteady && len(p.References.Runs) == 0 {
				if made, _ := p.Make(&writes.Request{Order: order}); made != nil {
					p.References.Runs = append(p.References.Runs, made)
				}
			}
			if crowded && job.Name == "rolling-restart" {
				return Result{Status: Fail}
			}
			return Result{Status: Pass}
		}
		m.drill(t.Context(), t, 3, newSuite(t, "service.writes.effects=[t]"), "duplicate-delivery", "crash-before-ack", "rolling-restart")
		if len(m.runs) != 7 || m.runs[1] != "calm-5" || m.runs[5] != "calm-5-2" {
			t.Errorf("runs %q, want one reference run for the three lanes, and one for the repeat", m.runs)
		}
	})
}

func TestLanes_builtInDrills(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &machine{end: func(job Job, crowded bool) Result {
			switch {
			case job.Name == "broken":
				return Result{Status: Fail, ExitCode: result.ExitBroken}
			case crowded:
				return Result{Status: Fail, ExitCode: result.ExitMissed}
			default:
				return Result{Status: Pass}
			}
		}}
		single, cluster := &profile.Profile{}, &profile.Profile{}
		cluster.Topology.Nodes = 3
		s := m.series(t, 3)
		err := s.Run(t.Context(), []Job{{Name: "slow", Profile: single}, {Name: "broken", Profile: single}, {Name: "cluster", Profile: cluster}})
		if got, want := verdicts(s.Results), []string{"slow pass 2", "broken fail 1", "cluster pass 1"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("outcomes %q, want %q: %v", got, want, err)
		}
	})
}

func TestRunReference_refusesRunWithViolations(t *testing.T) {
	t.Parallel()
	for violations, want := range map[string]string{"": "<nil>", "PostgreSQL refused 9 writes": "PostgreSQL refused 9 writes"} {
		synctest.Test(t, func(t *testing.T) {
			m := &machine{end: func(job Job, _ bool) Result {
				job.Pairing.Record(&writes.Tally{Order: job.Pairing.Order})
				return Result{Status: Pass, constraintViolations: violations}
			}}
			s := m.series(t, 1)
			s.mu.Lock()
			defer s.mu.Unlock()
			tally, err := s.runReference(t.Context(), s.Runner, &referenceRuns{}, "calm-9", newSuite(t).Profile, &writes.Request{Order: writes.FirstMessages(9)})
			if fmt.Sprint(err) != want || (tally == nil) != (err != nil) {
				t.Errorf("got %v and %v, want the error %s", tally, err, want)
			}
		})
	}
}
