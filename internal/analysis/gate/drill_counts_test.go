package gate_test

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// counted returns the outcome of a letter (see outcomeOf) with a count: of lost or doubled messages for a drill that
// fails so, and otherwise of parked ones.
func counted(name string, letter byte, n int64) gate.DrillOutcome {
	o := outcomeOf(name, letter)
	o.Messages = &result.Messages{Offered: 300}
	o.Checks = append(o.Checks, result.Check{Name: result.CheckParking, Status: result.CheckPass})
	switch letter {
	case 'l':
		o.Messages.Lost = n
	case 'd':
		o.Messages.DuplicateEffects = n
	default:
		o.Messages.ParkedValid = &n
	}
	return o
}

func TestDrills_compareTheirCounts(t *testing.T) {
	t.Parallel()
	type counts = []int64
	for name, row := range map[string]struct {
		letters             string // of the candidate and of the baseline
		candidate, baseline counts
		status              gate.Status
		headline            string
	}{
		"nothing is parked":         {"pp", counts{0}, nil, gate.Pass, "OK to merge"},
		"no retries any more":       {"pp", counts{6, 5, 6}, counts{0, 0, 0}, gate.Fail, "drill one: the candidate parks 5 to 6 valid messages, and the baseline none (in 3 of 3 runs)"},
		"both park":                 {"pp", counts{7}, counts{6}, gate.Pass, "OK to merge"},
		"beside known parking":      {"pp", counts{21, 21, 21}, counts{15, 15, 15}, gate.Fail, "parks 21 valid messages, and the baseline 15"},
		"it parks once":             {"pp", counts{1, 0, 0, 0}, counts{0, 0, 0, 0}, gate.Pass, "OK to merge"},
		"the baseline was lucky":    {"pp", counts{9, 8}, counts{0, 7}, gate.Pass, "OK to merge"},
		"the baseline was not hit":  {"pi", counts{6, 6}, counts{0, 0}, gate.Pass, "drill one not checked"},
		"a known loss":              {"ll", counts{8}, counts{5}, gate.Pass, "known"},
		"a known loss grows":        {"ll", counts{90, 100, 95}, counts{1, 2, 1}, gate.Broken, "the candidate loses 90 to 100 valid messages, and the baseline 1 to 2"},
		"known duplicates multiply": {"dd", counts{40, 40, 40}, counts{4, 4, 4}, gate.Broken, "the candidate doubles 40"},
	} {
		left := map[string]counts{compare.B: row.candidate, compare.A: row.baseline}
		letters := map[string]byte{compare.B: row.letters[0], compare.A: row.letters[1]}
		drills := gate.Drills{Names: []string{"one"}, Run: func(_ context.Context, side string, _ []string) ([]gate.DrillOutcome, error) {
			if len(left[side]) == 0 {
				t.Fatalf("%s: one run too many of side %s", name, side)
			}
			o := counted("one", letters[side], left[side][0])
			left[side] = left[side][1:]
			return []gate.DrillOutcome{o}, nil
		}}
		g := gate.Gate{Drills: drills, AcceptFor: []string{"a trailer"}, Allowances: []gate.Trailer{{Value: "parked by 50%"}}}
		r := must.Get(gated(t, g, nil))(t)
		if r.Status != row.status || !strings.Contains(headlineOf(r), row.headline) || len(left[compare.A])+len(left[compare.B]) > 0 {
			t.Errorf("%s: %s with %v left, want %s and %q", name, headlineOf(r), left, row.status, row.headline)
		}
	}
}

// On a busy machine, the fault may miss most runs of the baseline. That must not excuse the candidate.
func TestDrills_fewKnownCountsOfTheBaselineExcuseNothing(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		baseline string // a letter for each run
		parked   int64  // by each run of the baseline; the candidate parks 6
		status   gate.Status
		headline string
	}{
		"one run is known":    {"piiii", 0, gate.Undecided, "parks 6 valid messages, and the baseline none, but only 1 of its 5 runs could be compared"},
		"two runs are known":  {"ipiip", 0, gate.Undecided, "only 2 of its 5 runs"},
		"three prove it":      {"ipipp", 0, gate.Fail, "parks 6 valid messages, and the baseline none (in 5 of 5 runs)"},
		"the baseline as bad": {"ip", 6, gate.Pass, "OK to merge"},
	} {
		letters := row.baseline
		drills := gate.Drills{Names: []string{"one"}, Run: func(_ context.Context, side string, _ []string) ([]gate.DrillOutcome, error) {
			if side == compare.B {
				return []gate.DrillOutcome{counted("one", 'p', 6)}, nil
			}
			o := counted("one", letters[0], row.parked)
			letters = letters[1:]
			return []gate.DrillOutcome{o}, nil
		}}
		r := must.Get(gated(t, gate.Gate{Drills: drills}, nil))(t)
		if r.Status != row.status || !strings.Contains(headlineOf(r), row.headline) {
			t.Errorf("%s: %s, want %s and %q", name, headlineOf(r), row.status, row.headline)
		}
	}
}

// Both sides park some messages in most of their runs.
func TestDrills_sharedParkingIsRarelyBlamed(t *testing.T) {
	t.Parallel()
	const gates = 300
	source := rand.New(rand.NewPCG(7, 7))
	drills := gate.Drills{Names: []string{"one"}, Run: func(context.Context, string, []string) ([]gate.DrillOutcome, error) {
		return []gate.DrillOutcome{counted("one", 'p', max(0, source.Int64N(30)-10))}, nil
	}}
	blamed := 0
	for range gates {
		if must.Get(gated(t, gate.Gate{Drills: drills}, nil))(t).Status != gate.Pass {
			blamed++
		}
	}
	if blamed > gates*3/100 {
		t.Errorf("%d of %d gates blamed the change", blamed, gates)
	}
}
