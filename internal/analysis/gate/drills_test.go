package gate_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// outcomeOf reads a letter: pass, lost, duplicated, stuck, both of these, pass with closed or open channels,
// inconclusive, inconclusive with loss checked, pass with duplicates unchecked, or not applicable.
func outcomeOf(name string, letter byte) gate.DrillOutcome {
	o := gate.DrillOutcome{Name: name, Status: trial.Pass, Summary: "outcome " + string(letter), Stimuli: result.Stimuli{Duplicate: true, Crash: strings.HasPrefix(name, "crash-")}}
	status := map[string]result.CheckStatus{result.CheckLoss: result.CheckPass, result.CheckDuplicates: result.CheckPass, result.CheckProgress: result.CheckPass}
	switch letter {
	case 'l':
		o.Status, o.ExitCode, status[result.CheckLoss] = trial.Fail, result.ExitBroken, result.CheckFail
		o.Problem, o.Details = result.Problem{Fix: "ack after the commit"}, "spillway explain run 7"
	case 'd':
		o.Status, o.ExitCode, status[result.CheckDuplicates] = trial.Fail, result.ExitBroken, result.CheckFail
	case 's':
		o.Status, o.ExitCode, status[result.CheckProgress] = trial.Fail, result.ExitMissed, result.CheckFail
	case 'b':
		o.Status, o.ExitCode, status[result.CheckProgress], status[result.CheckDuplicates] = trial.Fail, result.ExitBroken, result.CheckFail, result.CheckFail
	case 'c':
		o.Messages, o.ChannelErrors = &result.Messages{}, new(int64(2))
	case 'o':
		o.Messages, o.ChannelErrors = &result.Messages{}, new(int64(0))
	case 'i':
		o.Status, status[result.CheckFault] = trial.Inconclusive, result.CheckUnknown
	case 'w':
		o.Status, status[result.CheckDuplicates] = trial.Inconclusive, result.CheckUnknown
	case 'u':
		status[result.CheckDuplicates] = result.CheckUnknown
	case 'n':
		o.Status = trial.Skipped
	}
	for _, name := range []string{result.CheckLoss, result.CheckDuplicates, result.CheckProgress, result.CheckFault} {
		o.Checks = append(o.Checks, result.Check{Name: name, Status: status[name]})
	}
	return o
}

// gated runs a gate of a steady service whose runs make the check for duplicates. change may be nil.
func gated(t *testing.T, g gate.Gate, change func(compare.Step, *result.Result) error) (*gate.Report, error) {
	t.Helper()
	source := rand.New(rand.NewPCG(1, 1))
	g.Policy, g.Counts, g.StopEarly = gate.Default(), true, true
	return g.Run(t.Context(), compare.Loop{Pairs: 15, Run: func(_ context.Context, step compare.Step) (*result.Result, error) {
		s := &gatetest.Service{Pair: step.Pair, Handler: 0.02, CPU: 0.002, Commits: 1}
		s.Runs(gatetest.SQLPrice, 1, 3, 0)
		r := s.Result(fmt.Sprint(step), source)
		r.Observed, r.Checks = result.SeeAll, result.Checks{{Name: result.CheckDuplicates, Status: result.CheckPass}}
		if change == nil {
			return r, nil
		}
		return r, change(step, r)
	}})
}

// scripted returns drills whose outcomes on each side are the letters of a script, which the gate must not outrun.
func scripted(t *testing.T, scripts map[string]string, names ...string) gate.Drills {
	t.Helper()
	t.Cleanup(func() {
		for key, rest := range scripts {
			if rest != "" {
				t.Errorf("%s was not run for %q", key, rest)
			}
		}
	})
	return gate.Drills{Names: names, Run: func(_ context.Context, side string, names []string) (all []gate.DrillOutcome, _ error) {
		for _, name := range names {
			key := side + " " + name
			if scripts[key] == "" {
				t.Fatalf("one run too many of %s", key)
			}
			all, scripts[key] = append(all, outcomeOf(name, scripts[key][0])), scripts[key][1:]
		}
		return all, nil
	}}
}

func TestDrills_blameOnlyWhatTheChangeDoes(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		candidate, baseline string
		status              gate.Status
		headline            string
	}{
		"safe":                                {"p", "", gate.Pass, "OK to merge"},
		"a new loss":                          {"lll", "ppp", gate.Broken, "drill crash-before-ack: outcome l (in 3 of 3 runs, and in none of the baseline)"},
		"a new stall":                         {"sss", "ppp", gate.Fail, "outcome s"},
		"a stall beside unchecked duplicates": {"bbb", "uuu", gate.Broken, "the check of progress fails in 3 of 3 runs"},
		"closed channels":                     {"ccc", "ooo", gate.Fail, "makes the broker close 2 busy channels, and the baseline none"},
		"the baseline closes them too":        {"cc", "oc", gate.Pass, "OK to merge"},
		"a new race":                          {"lplpl", "ppppp", gate.Broken, "in 3 of 5 runs"},
		"a rare race":                         {"lpppp", "ppppp", gate.Undecided, "which may be chance"},
		"a known loss":                        {"l", "l", gate.Pass, "known: like the baseline, it fails crash-before-ack"},
		"the baseline survives by chance":     {"lll", "ppl", gate.Pass, "known"},
		"a loss beside known duplicates":      {"lll", "ddd", gate.Broken, "outcome l"},
		"a rare loss beside them":             {"ldldd", "ddddd", gate.Undecided, "outcome l (in 2 of 5 runs, and in none of the baseline, which may be chance)"},
		"the baseline is in doubt of rows":    {"lll", "www", gate.Broken, "outcome l"},
		"it does not apply to the baseline":   {"lll", "nnn", gate.Broken, "outcome l"},
		"the baseline does not check it":      {"dd", "uu", gate.Pass, "drill crash-before-ack not checked"},
		"the baseline cannot be drilled":      {"ll", "ii", gate.Pass, "drill crash-before-ack not checked"},
		"inconclusive on both sides":          {"i", "i", gate.Pass, "duplicates, crashes and drill crash-before-ack not checked"},
		"inconclusive after the change":       {"www", "ppp", gate.Undecided, "the change may be unsafe"},
		"inconclusive once":                   {"ip", "p", gate.Pass, "OK to merge"},
		"the servers cannot run it":           {"n", "", gate.Pass, "drill crash-before-ack not checked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			drills := scripted(t, map[string]string{"b crash-before-ack": row.candidate, "a crash-before-ack": row.baseline}, "crash-before-ack")
			r := must.Get(gated(t, gate.Gate{Drills: drills, AcceptFor: []string{"a trailer"}}, nil))(t)
			if r.Status != row.status || !strings.Contains(headlineOf(r), row.headline) {
				t.Errorf("%s, want %s and %q in %s", r.Status, row.status, row.headline, headlineOf(r))
			}
			if strings.Contains(headlineOf(r), "not checked") && !strings.Contains(row.headline, "not checked") && r.Status == gate.Pass {
				t.Errorf("the drill has provoked everything: %s", headlineOf(r))
			}
		})
	}
}

func TestDrills_theWorstIsRepeatedFirstAndAlone(t *testing.T) {
	t.Parallel()
	drills := scripted(t, map[string]string{"b one": "s", "b two": "lll", "a two": "ppp"}, "one", "two")
	r := must.Get(gated(t, gate.Gate{Drills: drills}, nil))(t)
	notes := notesOf(r)
	if command := r.ExplainCommand(); r.Status != gate.Broken || command != "spillway explain run 7" ||
		!strings.Contains(notes, "fix: ack after the commit") || !strings.Contains(notes, "drill one (unknown): fail, and not compared with the baseline") {
		t.Errorf("%s, next %q, notes\n%s", headlineOf(r), command, notes)
	}
}

func TestDrills_aReliableFailureIsRepeatedBeforeARace(t *testing.T) {
	t.Parallel()
	drills := scripted(t, map[string]string{"b race": "lp", "a race": "pp", "b sure": "lll", "a sure": "ppp"}, "race", "sure")
	if r := must.Get(gated(t, gate.Gate{Drills: drills}, nil))(t); r.Status != gate.Broken || !strings.Contains(headlineOf(r), "drill sure") {
		t.Error(headlineOf(r))
	}
}

// Both sides lose messages in some of their runs.
func TestDrills_aSharedRaceIsRarelyBlamed(t *testing.T) {
	t.Parallel()
	const gates = 400
	source, blamed := rand.New(rand.NewPCG(7, 7)), 0
	drills := gate.Drills{Names: []string{"race"}, Run: func(context.Context, string, []string) ([]gate.DrillOutcome, error) {
		return []gate.DrillOutcome{outcomeOf("race", "lp"[source.IntN(2)])}, nil
	}}
	for range gates {
		if must.Get(gated(t, gate.Gate{Drills: drills}, nil))(t).Status == gate.Broken {
			blamed++
		}
	}
	if blamed > gates/20 {
		t.Errorf("%d of %d gates blamed the change", blamed, gates)
	}
}

func TestDrills_nameAnEditOfTheirRules(t *testing.T) {
	t.Parallel()
	r := must.Get(gated(t, gate.Gate{Drills: scripted(t, map[string]string{"b one": "p"}, "one")}, func(s compare.Step, r *result.Result) error {
		if s.Side == compare.B {
			r.Profile = []byte(`{"service":{"queue":"orders","writes":{"ignore":["orders"]}}}`)
		} else {
			r.Profile = []byte(`{"service":{"queue":"orders","writes":{"ignore":[]}}}`)
		}
		return nil
	}))(t)
	if !strings.HasSuffix(headlineOf(r), "the drills used the change's edits of service.writes") {
		t.Error(headlineOf(r))
	}
}

func TestDrills_errorEndsTheGate(t *testing.T) {
	t.Parallel()
	drills := gate.Drills{Names: []string{"any"}, Run: func(context.Context, string, []string) ([]gate.DrillOutcome, error) { return nil, context.Canceled }}
	if r, err := gated(t, gate.Gate{Drills: drills}, nil); r != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("%v, %v", r, err)
	}
}

func TestGate_namesWhatNothingHasProvoked(t *testing.T) {
	t.Parallel()
	if r := must.Get(gated(t, gate.Gate{}, nil))(t); !slices.Equal(r.Unchecked(), []string{"duplicates", "crashes"}) {
		t.Errorf("without faults: %s", headlineOf(r))
	}
	r := must.Get(gated(t, gate.Gate{}, func(_ compare.Step, r *result.Result) error {
		r.Faults = []result.Fault{{Evidence: result.Evidence{"acks_dropped": 1, "messages_in_hand": 4}}}
		return nil
	}))(t)
	if len(r.Unchecked()) > 0 {
		t.Errorf("with faults: %s", headlineOf(r))
	}
}

func TestDrills_followTheNewsOfAFailure(t *testing.T) {
	t.Parallel()
	for commits, want := range map[float64]string{1: "drilled", 2: "Writing commits per message: "} {
		var log []string
		drills := gate.Drills{Names: []string{"a"}, OnFailedPairs: func(r *gate.Report) { log = append(log, gatedoc.Reason(r)) }}
		drills.Run = func(context.Context, string, []string) ([]gate.DrillOutcome, error) {
			log = append(log, "drilled")
			return []gate.DrillOutcome{outcomeOf("a", 'p')}, nil
		}
		must.Get(gated(t, gate.Gate{Drills: drills}, func(step compare.Step, r *result.Result) error {
			if step.Side == compare.B {
				r.Work.CommitsPerMessage = &commits
			}
			return nil
		}))(t)
		if !strings.HasPrefix(log[0], want) || log[len(log)-1] != "drilled" {
			t.Errorf("with %v commits: %q", commits, log)
		}
	}
}
