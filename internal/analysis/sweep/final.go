package sweep

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// finalPasses is how often the final goes through its pairs. The second pass repeats the pairs with
// an invalid run, since the remaining ones may be too few to decide.
const finalPasses = 2

// runFinal compares the two finalists, and measures their capacities if a tie depends on them.
func (s *Series) runFinal(ctx context.Context, report *Report) error {
	choice := report.Choice
	if s.StopEarly && report.isTiedInRounds() {
		return s.tieWithoutFinal(ctx, report)
	}
	if err := s.runFinalPairs(ctx, report); err != nil {
		return err
	}
	if report.Choice != choice { // a finalist was withdrawn
		return nil
	}
	mayBeTie := choice.Final != nil && choice.Final.foundNoDifference()
	if needsCapacities := mayBeTie && report.finalistsDifferInCapacity(); !needsCapacities {
		return nil
	}
	if err := s.measureCapacities(ctx, report); err != nil {
		return err
	}
	choice.Final.Tie = report.findTie(choice.Final.comparison)
	return nil
}

// tieWithoutFinal ends a sweep whose rounds have shown that the finalists are alike.
func (s *Series) tieWithoutFinal(ctx context.Context, report *Report) error {
	final := &Final{Missed: []int{}, Warnings: []string{}, IsTiedInRounds: true}
	report.Choice.Final = final
	if report.finalistsDifferInCapacity() {
		if err := s.measureCapacities(ctx, report); err != nil {
			return err
		}
	}
	final.Tie = report.breakTie()
	return nil
}

// runFinalPairs runs the two finalists in pairs, and passes the comparison to the report after each
// pair. It stops when the budget has no time for another pair. If that happens before the first
// one, the report stays undecided.
func (s *Series) runFinalPairs(ctx context.Context, report *Report) error {
	choice := report.Choice
	metrics := contestedMetrics(report) // must be read before Decide changes the choice
	best := compare.Side{Name: s.Cells[choice.Best].Name(s.Axes)}
	runnerUp := compare.Side{Name: s.Cells[*choice.RunnerUp].Name(s.Axes)}
	for i := range finalPasses * s.Pairs {
		pair := i % s.Pairs
		wasValidInFirstPass := pair < len(best.Runs) && best.Runs[pair].Measured() && runnerUp.Runs[pair].Measured()
		if wasValidInFirstPass {
			continue
		}
		if !s.hasTime(s.pace.Estimate(choice.Best) + s.pace.Estimate(*choice.RunnerUp)) {
			return nil
		}
		var firstPass *result.Result // a valid run of it is reused, so its seed must stay
		if pair < len(best.Runs) {
			firstPass = best.Runs[pair]
		}
		runs, err := s.runFinalPair(ctx, report, pair+1, compare.PairSeed(firstPass))
		if err != nil {
			return err
		}
		best.Runs = setRun(best.Runs, pair, runs[compare.A])
		runnerUp.Runs = setRun(runnerUp.Runs, pair, runs[compare.B])
		comparison, err := compare.Of(best, runnerUp, compare.Options{Metrics: metrics, Paired: true})
		if err != nil && !errors.Is(err, compare.ErrNoUsableRuns) { // not an error of the sweep: the final is then undecided
			return err
		}
		report.Decide(comparison) // sets choice.Final, even without usable runs
		if choice.Final.Broken {
			return nil
		}
		if report.withdrawIneligibleFinalists(runs[compare.A], runs[compare.B]) {
			s.Logf("a finalist lost or parked valid messages, or may have; choosing again without it")
			return nil
		}
		if s.StopEarly && report.CanStop(comparison) {
			if len(best.Runs) < s.Pairs {
				s.Logf("decided after %d of %d pairs; --stop-early=false runs them all", len(best.Runs), s.Pairs)
			}
			return nil
		}
	}
	return nil
}

func contestedMetrics(report *Report) (metrics []compare.Metric) {
	for _, o := range report.Contested() {
		metrics = append(metrics, o.Metric())
	}
	return metrics
}

// setRun replaces the i-th run, or appends it.
func setRun(runs []*result.Result, i int, r *result.Result) []*result.Result {
	if i == len(runs) {
		return append(runs, r)
	}
	runs[i] = r
	return runs
}

// runFinalPair performs pair n of the final, counting from 1, and returns its runs by side.
func (s *Series) runFinalPair(ctx context.Context, report *Report, n int, seed uint64) (map[string]*result.Result, error) {
	choice := report.Choice
	cells := map[string]int{compare.A: choice.Best, compare.B: *choice.RunnerUp}
	runs := map[string]*result.Result{}
	dir := filepath.Join("final", fmt.Sprintf("%02d-%02d", choice.Best+1, *choice.RunnerUp+1))
	// compare.Order alternates which side runs first. It lists the runs of pairs 1 to n, so the last two are pair n.
	for i, step := range compare.Order(n)[2*(n-1):] {
		cell := cells[step.Side]
		runsLeft := 2*(s.Pairs-n+1) - i
		text := fmt.Sprintf("final, pair %d of at most %d: %s", n, s.Pairs, s.Cells[cell].Name(s.Axes))
		s.Announce(text, s.runs, s.runs+runsLeft, time.Duration(runsLeft)*s.pace.Estimate(cell))
		r, err := s.runFinalist(ctx, report, cell, filepath.Join(dir, step.Side, fmt.Sprintf("%02d", n)), seed)
		if err != nil {
			return nil, err
		}
		runs[step.Side] = withLatencyOfAll(r)
		seed = compare.PairSeed(r) // a stored run has its own
	}
	return runs, nil
}

// runFinalist performs a run of the final. If noise may have spoilt the run, it is repeated once, and the repeat takes
// its place in the pair. The cell's medians include both runs.
func (s *Series) runFinalist(ctx context.Context, report *Report, cell int, dir string, seed uint64) (*result.Result, error) {
	r, err := s.runInFinal(ctx, report, cell, dir, seed)
	if err != nil {
		return nil, err
	}
	if shouldRepeat := report.spoilsFinal(cell, r, s.Pairs) && s.hasTime(s.pace.Estimate(cell)); !shouldRepeat {
		return r, nil
	}
	s.Logf("repeating a noisy run of the final: %s", s.Cells[cell].Name(s.Axes))
	again, err := s.runInFinal(ctx, report, cell, dir+repeatSuffix, compare.PairSeed(r))
	if err != nil {
		return nil, err
	}
	// The caller sees only the repeat. So if r failed or gave up, which rules out a cell, that is recorded here.
	switch {
	case !rulesOut(r): // r only had poor figures
	case rulesOut(again): // the repeat confirms r
		report.Rows[cell].recordGivenUp(r)
	default: // the repeat passed, so r is put down to noise
		report.Rows[cell].addOutvoted(r)
	}
	return again, nil
}

// repeatSuffix ends the directory of a run that repeats a noisy one in the final.
const repeatSuffix = "-again"

func (s *Series) runInFinal(ctx context.Context, report *Report, cell int, dir string, seed uint64) (*result.Result, error) {
	p := *s.Profiles[cell]
	p.Seed = 0 // it would take precedence over the pair's
	r, err := s.runJob(ctx, Job{Cell: cell, Profile: &p, Dir: filepath.Join(s.Dir, dir), PairSeed: seed})
	if err == nil {
		report.addFinalRun(cell, dir, r)
	}
	return r, err
}
