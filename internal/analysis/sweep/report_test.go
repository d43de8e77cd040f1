package sweep_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
)

var prefetch = profile.Axis{Key: "workers.prefetch", Values: []string{"1", "16", "256"}}

func TestTheBestHasTheGoodputAndThenTheSojourn(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		runs           []*result.Result
		best, runnerUp int
		by             string
	}{
		"more gets done":                             {[]*result.Result{sweeptest.Measured(200, 5, 1), sweeptest.Measured(500, 90, 1), sweeptest.Measured(450, 20, 1)}, 1, 2, "goodput/s"},
		"as much, and sooner":                        {[]*result.Result{sweeptest.Measured(200, 5, 1), sweeptest.Measured(500, 90, 1), sweeptest.Measured(495, 20, 1)}, 2, 1, "sojourn p99"},
		"the same, and less commits":                 {[]*result.Result{sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 21, 1), sweeptest.Measured(500, 22, 0.5)}, 2, 0, "commits/message"},
		"next to nothing less, and 200 times sooner": {[]*result.Result{sweeptest.Measured(500, 5000, 1), sweeptest.Measured(486, 4000, 1), sweeptest.Measured(485, 20, 1)}, 2, 0, "sojourn p99"},
		"the same where a line might lie":            {[]*result.Result{sweeptest.Measured(500, 5000, 1), sweeptest.Measured(471, 4000, 1), sweeptest.Measured(470, 20, 1)}, 2, 0, "sojourn p99"},
		"all alike, the first":                       {[]*result.Result{sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 22, 1)}, 0, 1, "goodput/s"},
	} {
		r := sweeptest.Report([]profile.Axis{prefetch}, row.runs...)
		if c := r.Choice; c == nil || c.Best != row.best || *c.RunnerUp != row.runnerUp || r.Objectives[c.By].Name != row.by {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

func TestWhatMayNotBeTakenIsNeverRecommendedAndAlwaysSaid(t *testing.T) {
	t.Parallel()
	good := sweeptest.Measured(400, 30, 1)
	for name, row := range map[string]struct {
		bad  *result.Result
		note string
	}{
		"a broken guarantee":    {sweeptest.Fails(result.Fail, 4, "3 messages were lost"), "cell 1: fail: 3 messages were lost"},
		"a missed threshold":    {sweeptest.Fails(result.Fail, 3, "messages.parked==0 does not hold"), "cell 1: fail: messages.parked==0 does not hold"},
		"an invalid run":        {sweeptest.Fails(result.Invalid, 5, "the generator lagged"), "cell 1: invalid: the generator lagged"},
		"a cell without a run":  {nil, "cell 1: 1 of 1 runs were skipped"},
		"a run without samples": {&result.Result{Verdict: result.Pass, Rates: sweeptest.Measured(900, 1, 1).Rates}, "cell 1: no samples of Latency p99"},
	} {
		r := sweeptest.Report([]profile.Axis{prefetch}, row.bad, good, sweeptest.Measured(300, 30, 1))
		if r.Choice.Best != 1 || *r.Choice.RunnerUp != 2 || r.Rows[0].ParetoOptimal || r.Rows[0].Eligible {
			t.Errorf("%s: chosen %+v of %+v", name, r.Choice, r.Rows)
		}
		if notes := doctest.Text(t, r); !strings.Contains(notes, row.note) {
			t.Errorf("%s: notes %q", name, notes)
		}
	}
	if r := sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Fails(result.Invalid, 5, ""), good, nil); r.Choice.RunnerUp != nil {
		t.Errorf("a runner-up that was not measured: %+v", r.Choice)
	} else if decision, _ := r.Decision(); decision != sweep.Undecided {
		t.Errorf("with one cell of three measured the outcome is %q", decision)
	}
}

// TestWhatIsRecommendedIsGoodUnderEveryCircumstance uses a prefetch that is best with a short round
// trip and starves with a long one.
func TestWhatIsRecommendedIsGoodUnderEveryCircumstance(t *testing.T) {
	t.Parallel()
	delay := profile.Axis{Key: "network.broker_delay", Values: []string{"0s", "10ms"}}
	r := sweeptest.Report([]profile.Axis{prefetch, delay},
		sweeptest.Measured(500, 10, 1), sweeptest.Measured(80, 9000, 1),
		sweeptest.Measured(500, 14, 1), sweeptest.Measured(500, 30, 1),
		sweeptest.Measured(500, 40, 1), sweeptest.Measured(500, 45, 1))
	if c := r.Choice; c.Best != 2 || *c.RunnerUp != 4 || r.Objectives[c.By].Name != "sojourn p99" {
		t.Errorf("%+v, want cell 3 against cell 5 by the sojourn", c)
	}
	for i, want := range []bool{true, false, false, true, false, false} {
		if r.Rows[i].ParetoOptimal != want {
			t.Errorf("cell %d: unbeaten %v", i+1, r.Rows[i].ParetoOptimal)
		}
	}
	if r := sweeptest.Report([]profile.Axis{delay}, sweeptest.Measured(500, 10, 1), sweeptest.Measured(500, 20, 1)); doctest.Headline(t, r) != "MEASURED  only conditions were varied, so there is no setting to recommend" {
		t.Error(doctest.Headline(t, r))
	}
}

// closeRace returns a report whose second cell is the best, with the third close behind.
func closeRace() *sweep.Report {
	return sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Measured(200, 900, 1), sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 30, 1))
}

func TestAFinalWhoseRunBrokeAGuaranteeRecommendsNothing(t *testing.T) {
	t.Parallel()
	for name, usable := range map[string]int{"beside usable pairs": 6, "alone": 0} {
		r := closeRace()
		broken, invalid := sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 30, 1)
		broken.Verdict, broken.Run.ExitCode, invalid.Verdict = result.Fail, 4, result.Invalid
		a, b := compare.Side{Name: "a", Runs: []*result.Result{broken}}, compare.Side{Name: "b", Runs: []*result.Result{invalid}}
		for range usable {
			a.Runs, b.Runs = append(a.Runs, sweeptest.Measured(500, 20, 1)), append(b.Runs, sweeptest.Measured(500, 30, 1))
		}
		sweeptest.Decide(t, r, a, b, r.Objectives[r.Choice.By])
		if decision, _ := r.Decision(); !r.Broken() || decision != sweep.Undecided || r.Choice.Final.Pairs != usable {
			t.Errorf("%s: broken %v, %q after %d pairs", name, r.Broken(), decision, r.Choice.Final.Pairs)
		}
		if said := doctest.Text(t, r); !strings.Contains(said, "broke a guarantee") {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestAFinalistThatMissesWhatIsAskedForIsNotTaken(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		missed int // index of the side that misses
		want   sweep.Decision
	}{
		"the best misses it": {0, sweep.Undecided}, "the other one does": {1, sweep.Recommended},
	} {
		r := closeRace()
		sides := [2]compare.Side{{Name: "a"}, {Name: "b"}}
		for range 6 {
			sides[0].Runs, sides[1].Runs = append(sides[0].Runs, sweeptest.Measured(500, 20, 1)), append(sides[1].Runs, sweeptest.Measured(500, 30, 1))
		}
		run := sides[row.missed].Runs[2]
		run.Verdict, run.Run.ExitCode = result.Fail, 3
		sweeptest.Decide(t, r, sides[0], sides[1], r.Objectives[r.Choice.By])
		if decision, cell := r.Decision(); decision != row.want || cell != 1 {
			t.Errorf("%s: %q, cell %d", name, decision, cell+1)
		}
		if said := doctest.Text(t, r); !strings.Contains(said, "failed the profile's checks in 1 of 6 runs") {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestTheFinalDecides(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		times []float64
		want  sweep.Decision
		cell  int
	}{
		"the best stays it":                      {[]float64{1.4, 1.5, 1.3, 1.6, 1.4, 1.5}, sweep.Recommended, 1},
		"the sweep had it the wrong way":         {[]float64{0.7, 0.6, 0.8, 0.7, 0.9, 0.7}, sweep.Recommended, 2},
		"a tie without a known capacity":         {[]float64{1.1, 0.9, 1.2, 0.8, 1.1, 1}, sweep.Recommended, 2},
		"noise that may hide a large difference": {[]float64{3, 0.6, 2.5, 2, 0.7, 2.5}, sweep.Undecided, 1},
		"so few pairs that chance may be all":    {[]float64{1.5, 1.5}, sweep.Undecided, 1},
	} {
		r := closeRace()
		sweeptest.Final(t, r, row.times...)
		if decision, cell := r.Decision(); decision != row.want || cell != row.cell {
			t.Errorf("%s: %q, cell %d", name, decision, cell+1)
		}
	}
	if decision, _ := closeRace().Decision(); decision != sweep.Undecided {
		t.Errorf("without a final: %q", decision)
	}
}

// TestTheNextMeasureDecidesWhereTheFirstDoesNot uses a setting that led on goodput. In the final
// both have the same goodput, and the other has the lower latency.
func TestTheNextMeasureDecidesWhereTheFirstDoesNot(t *testing.T) {
	t.Parallel()
	r := sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Measured(200, 900, 1), sweeptest.Measured(500, 30, 1), sweeptest.Measured(470, 20, 1))
	if r.Choice.Best != 1 || r.Contested()[0].Name != "goodput/s" {
		t.Fatalf("cell %d is first by %s, want the second by goodput", r.Choice.Best+1, r.Contested()[0].Name)
	}
	var a, b compare.Side
	for i := range 6 {
		a.Runs, b.Runs = append(a.Runs, sweeptest.Measured(500+float64(i%3), 30+float64(i%2), 1)), append(b.Runs, sweeptest.Measured(501-float64(i%2), 20, 1))
	}
	sweeptest.Decide(t, r, a, b, r.Contested()...)
	if decision, cell := r.Decision(); decision != sweep.Recommended || cell != 2 || r.Objectives[r.Choice.By].Name != "sojourn p99" {
		t.Errorf("%s cell %d, by %+v", decision, cell+1, r.Choice)
	}
}

func TestPairsThatDecidedWereNotTooFew(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		times []float64
		few   bool
	}{
		"one is better":    {[]float64{1.5, 1.6, 1.5, 1.6}, false},
		"they are alike":   {[]float64{1, 1, 1, 1}, false},
		"nobody can tell":  {[]float64{1.5, 0.6, 1.5, 0.6}, true},
		"one pair is none": {[]float64{1.5}, true},
	} {
		r := closeRace()
		sweeptest.Final(t, r, row.times...)
		if said := strings.Contains(doctest.Text(t, r), "Too few"); said != row.few {
			t.Errorf("%s: %q", name, doctest.Text(t, r))
		}
	}
}

func TestWhatIsFarBehindIsNotRunAgain(t *testing.T) {
	t.Parallel()
	r := sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Measured(200, 20, 1), sweeptest.Measured(500, 20, 1), sweeptest.Measured(485, 20, 1))
	if got := r.Behind(); !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("behind: %v, want the first alone", got)
	}
	r = sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Fails(result.Fail, 3, "late"), sweeptest.Fails(result.Invalid, 5, "a busy machine"), sweeptest.Measured(485, 20, 1))
	if got := r.Behind(); !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("behind: %v, want the one that failed alone", got)
	}
	again := sweep.NewReport("mine", r.Axes, 2, []sweep.Cell{{0}, {1}}, [][]*result.Result{{sweeptest.Measured(200, 20, 1)}, {sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 20, 1)}}, []bool{true, false})
	if notes := doctest.Text(t, again); again.LeftOut != 0 || !strings.Contains(notes, "cell 1: not repeated: under some condition, its setting failed or was far behind") {
		t.Errorf("%d left out, notes %q", again.LeftOut, notes)
	}
}

// TestWhatIsLeftToDoIsSaid covers reports that recommend no setting.
func TestWhatIsLeftToDoIsSaid(t *testing.T) {
	t.Parallel()
	late := func() *result.Result {
		return sweeptest.Fails(result.Fail, 3, "p99<1ms does not hold")
	}
	for want, runs := range map[string][]*result.Result{
		"NONE  with every setting p99<1ms does not hold; relax the requirement, or vary another key":   {late(), late(), late()},
		"NONE  no setting passed under every tested condition; see the notes; a run BROKE A GUARANTEE": {late(), late(), sweeptest.Fails(result.Fail, 4, "2 messages were lost")},
		"NONE  no run is valid; see the notes":                                                         {sweeptest.Fails(result.Invalid, 5, ""), nil, nil},
	} {
		if got := doctest.Headline(t, sweeptest.Report([]profile.Axis{prefetch}, runs...)); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
	for want, change := range map[string]func(best, second *result.Result){
		"; one failed the profile's checks": func(best, _ *result.Result) { best.Verdict, best.Run.ExitCode = result.Fail, 3 },
		"; a run BROKE A GUARANTEE":         func(best, _ *result.Result) { best.Verdict, best.Run.ExitCode = result.Fail, 4 },
	} {
		r := closeRace()
		var a, b compare.Side
		for i := range 6 {
			a.Runs, b.Runs = append(a.Runs, sweeptest.Measured(500, 20+float64(i%3)/10, 1)), append(b.Runs, sweeptest.Measured(500, 20+float64(i%2)/10, 1))
		}
		change(a.Runs[0], b.Runs[0])
		sweeptest.Decide(t, r, a, b, r.Objectives[r.Choice.By])
		if got := doctest.Headline(t, r); got != "UNDECIDED  The runs do not show which is better, prefetch 16 or prefetch 256"+want {
			t.Errorf("%s\nwant ...%s", got, want)
		}
	}
}

func TestUndecidedThreshold_neitherWinsNorFails(t *testing.T) {
	t.Parallel()
	undecided := sweeptest.Fails(result.Invalid, result.ExitInvalid, "the load ended before the recovery")
	undecided.Findings[1].Code = result.CodeThreshold
	r := sweeptest.Report([]profile.Axis{prefetch}, undecided, sweeptest.Fails(result.Fail, 3, "late"), sweeptest.Measured(400, 90, 1))
	if got := doctest.Words(doctest.Screen(t, r)); !regexp.MustCompile("3 recommended .* 1 undecided .* 2 failed ").MatchString(got) || r.UndecidedCells() != 1 {
		t.Errorf("standings %q, and %d undecided cells", got, r.UndecidedCells())
	}
}
