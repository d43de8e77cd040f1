package gate_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// An edit changes the outcomes of one message.
type edit func(m message, outcomes []string) []string

const reviews = "table reviews"

func loses(label string, match func(message) bool) edit {
	return func(m message, outcomes []string) []string {
		return slices.DeleteFunc(outcomes, func(o string) bool { return o == label && match(m) })
	}
}

func becomes(label string, match func(message) bool) edit {
	return func(m message, outcomes []string) []string {
		if match(m) {
			return []string{label}
		}
		return outcomes
	}
}

func adds(label string) edit {
	return func(_ message, outcomes []string) []string {
		if len(outcomes) == 1 { // it is parked, or has vanished
			return outcomes
		}
		return append(outcomes, label)
	}
}

func renamesReviews(_ message, outcomes []string) []string {
	if i := slices.Index(outcomes, reviews); i >= 0 {
		outcomes[i] += "_v2"
	}
	return outcomes
}

func edited(edits ...edit) handler {
	return func(m message) []string {
		outcomes := append(bills(m), reviews, "event shop/mailed")
		for _, e := range edits {
			outcomes = e(m, outcomes)
		}
		return outcomes
	}
}

// drawDefects returns two defects of different kinds, each of which harms some messages that the other does not.
func drawDefects(r *rand.Rand) (first, second edit) {
	some := func(rest int) func(message) bool {
		period := []int{10, 50, 200}[r.IntN(3)]
		return func(m message) bool { return m.seq%period == rest }
	}
	all := []edit{
		becomes("parked", some(1)), becomes("vanished", some(2)), loses(invoices, some(3)), loses(reviews, some(4)), loses(billed, some(5)),
		loses("event shop/mailed", always), loses(inbox, always),
	}
	order := r.Perm(len(all))
	return all[order[0]], all[order[1]]
}

func TestLaws_generatedOutcomes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 2))
		first, second := drawDefects(r)
		harmless := slices.DeleteFunc([]edit{adds("table audit"), adds("event shop/other"), renamesReviews}, func(edit) bool { return r.IntN(2) == 0 })
		expect := func(what string, want gate.Status, trailers []string, defects ...edit) *gate.Report {
			report := gatedHandlers(t, seed, edited(), edited(append(defects, harmless...)...), keepsInbox, trailers...)
			if report.Status != want {
				t.Errorf("seed %d, %s, trailers %q: %s", seed, what, trailers, headlineOf(report))
			}
			return report
		}
		expect("additions and a rename", gate.Pass, nil)
		trailers := printedTrailers(expect("a defect beside them", gate.Fail, nil, first))
		expect("a further defect", gate.Fail, nil, first, second)
		expect("an accepted defect", gate.Pass, trailers, first)
		expect("a further defect beside that", gate.Fail, trailers, first, second)
	}
}

// drawnDrill has the status of each check in each round.
type drawnDrill []map[string]result.CheckStatus

var drawnChecks = []string{result.CheckLoss, result.CheckDuplicates, result.CheckProgress}

func drawDrill(r *rand.Rand, other result.CheckStatus) (rounds drawnDrill) {
	chances := map[string]float64{}
	for _, name := range drawnChecks {
		chances[name] = []float64{0, 0, 0.5, 1}[r.IntN(4)]
	}
	for range 5 {
		round := map[string]result.CheckStatus{}
		for _, name := range drawnChecks {
			if round[name] = result.CheckPass; r.Float64() < chances[name] {
				round[name] = other
			}
		}
		rounds = append(rounds, round)
	}
	return rounds
}

func gatedDrill(t *testing.T, baseline, candidate drawnDrill) int {
	t.Helper()
	left := map[string]drawnDrill{compare.A: baseline, compare.B: candidate}
	run := func(_ context.Context, side string, names []string) ([]gate.DrillOutcome, error) {
		o := gate.DrillOutcome{Name: names[0], Status: trial.Pass}
		for _, name := range drawnChecks {
			if o.Checks = append(o.Checks, result.Check{Name: name, Status: left[side][0][name]}); left[side][0][name] == result.CheckFail {
				o.Status = trial.Fail
			}
		}
		left[side] = left[side][1:]
		return []gate.DrillOutcome{o}, nil
	}
	report := must.Get(gated(t, gate.Gate{Drills: gate.Drills{Names: []string{"drawn"}, Run: run}}, nil))(t)
	return slices.Index([]gate.Status{gate.Pass, gate.Undecided, gate.Fail}, report.Status)
}

func TestLaws_aFurtherFailureInADrillIsNeverBetter(t *testing.T) {
	t.Parallel()
	seen := map[int]bool{}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		baseline := drawDrill(r, []result.CheckStatus{result.CheckFail, result.CheckUnknown}[r.IntN(2)])
		candidate := drawDrill(r, result.CheckFail)
		before := gatedDrill(t, baseline, candidate)
		seen[before] = true
		further := drawnChecks[r.IntN(len(drawnChecks))]
		for _, round := range candidate {
			round[further] = result.CheckFail
		}
		if after := gatedDrill(t, baseline, candidate); after < before {
			t.Errorf("seed %d: failing %s too has improved the verdict from %d to %d\n%v\n%v", seed, further, before, after, baseline, candidate)
		}
	}
	if len(seen) < 3 {
		t.Errorf("the cases have only the verdicts %v", slices.Collect(maps.Keys(seen)))
	}
}

func TestChannels_threeRunsOfTheCandidateFail(t *testing.T) {
	t.Parallel()
	for closedIn, want := range map[string]gate.Status{"b1 b2 b4": gate.Fail, "b1 b2": gate.Pass, "a1 b1 b2 b3": gate.Pass} {
		r := must.Get(gated(t, gate.Gate{}, func(s compare.Step, r *result.Result) error {
			r.Service.ChannelErrors = new(int64(strings.Count(closedIn, s.Side+strconv.Itoa(s.Pair))))
			return nil
		}))(t)
		if r.Status != want {
			t.Errorf("%s: %s", closedIn, headlineOf(r))
		}
	}
}
