package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
	"spillway/tools/lab/simulated"
)

const (
	gateDir     = "results/gate-power"
	gatesPerRow = 5000 // simulated gates per row
	gatePairs   = 15   // maximum number of pairs of runs per gate

	maxFalseAlarms = 0.025 // tolerated share of gates that fail without a change
	minDetections  = 0.9   // required share of gates that fail with a regression
)

// gateCase is the profile gate with some overrides (settings), and one more override (change) that
// causes a regression, which the gate must detect.
type gateCase struct {
	dir                        string // directory of the runs, below gateDir
	unchangedName, changedName string // names of the case's two table rows
	settings                   []string
	change                     string
	unchangedRuns, slowedRuns  int // number of runs without and with the change
}

var gateCases = []gateCase{
	{"", "no change", "handler 10 % slower", []string{"load.duration=6s", "expect.busy_machine=true"}, "workers.service.mean=44ms", 60, 40}, // the unchanged handler takes 40 ms
	{
		"retries", "with retries, no change", "with retries, tier of 1.5 s instead of 300 ms", []string{
			"load.rate=100", "load.warmup=0s", "load.duration=3s", "expect.busy_machine=true", "thresholds=[]", "topology.tiers=[300ms]", "topology.jitter=false",
			"faults=[{kind: workers.fail, from: 500ms, for: 250ms, fail: {transient: 1}}]",
		}, "topology.tiers=[1500ms]", 36, 18,
	},
}

// gateSample holds the unchanged and the regressed runs of a case, each in chronological order.
type gateSample struct {
	gateCase

	baseline, candidate []*result.Result
}

// checkGates measures how often a gate is wrong. It performs real runs of each case, unchanged and
// changed, and feeds many samples of them to the gate's own loop.
func checkGates(ctx context.Context, o options) (table string, complete bool, err error) {
	name := func(c gateCase) string { return c.changedName }
	samples, err := withinBudget(ctx, o, gateCases, name, func(ctx context.Context, c gateCase) (s gateSample, err error) {
		s.gateCase = c
		s.baseline, s.candidate, err = c.runs(ctx)
		return s, err
	})
	if err != nil {
		return "", false, err
	}

	table, err = gateTable(samples, gatesPerRow)
	return table, len(samples) == len(gateCases), err
}

func (c gateCase) runs(ctx context.Context) (unchanged, slowed []*result.Result, err error) {
	for i, slow := range interleave(c.unchangedRuns, c.slowedRuns) {
		dir := "now"
		into := &unchanged
		changes := slices.Clone(c.settings)
		if slow {
			dir = "slowed"
			into = &slowed
			changes = append(changes, c.change)
		}
		p, err := runs.Profile("gate", changes...)
		if err != nil {
			return nil, nil, err
		}
		r, err := runs.Make(ctx, filepath.Join(gateDir, c.dir, dir, fmt.Sprintf("%03d", i+1)), p)
		if err != nil {
			return nil, nil, err
		}
		*into = append(*into, r)
	}
	started := func(a, b *result.Result) int { return a.Run.StartedAt.Compare(b.Run.StartedAt) }
	slices.SortFunc(unchanged, started) // a run that was invalid may have been repeated after the others
	slices.SortFunc(slowed, started)
	return unchanged, slowed, nil
}

// interleave returns the order of the runs, true for a slowed one. Both kinds are spread evenly, so
// that machine drift affects both.
func interleave(unchanged, slowed int) []bool {
	order := make([]bool, unchanged+slowed)
	placed := 0
	for i := range order {
		if placed*len(order) <= i*slowed && placed < slowed {
			order[i] = true
			placed++
		}
	}
	return order
}

// gateTable runs gates over the samples, and tabulates their outcomes.
func gateTable(samples []gateSample, gates int) (string, error) {
	rows := [][]string{{"", "gates", "mean pairs", "failed", "undecided", "passed", evidence.TargetColumn}}
	caption := measuredAs(samples[0].baseline[0])
	for _, s := range samples {
		same, err := runGates(gates, func(source *rand.Rand) (baseline, candidate []*result.Result) {
			return assignSides(neighbours(source, s.baseline, 2*gatePairs))
		})
		if err != nil {
			return "", err
		}
		changed, err := runGates(gates, func(source *rand.Rand) (baseline, candidate []*result.Result) {
			candidate = neighbours(source, s.candidate, gatePairs)
			return nearest(candidate, s.baseline), candidate
		})
		if err != nil {
			return "", err
		}
		rows = append(rows,
			gateRow(s.unchangedName, same, wantedAlarms(), float64(countStatus(same, gate.Fail)) <= maxFalseAlarms*float64(gates)),
			gateRow(s.changedName, changed, wantedDetections(), float64(countStatus(changed, gate.Fail)) >= minDetections*float64(gates)))
		if s.dir != "" {
			caption += fmt.Sprintf(" With %s: %d and %d runs.", s.dir, len(s.baseline), len(s.candidate))
			continue
		}
		caption += fmt.Sprintf(" The samples are %d unchanged runs and %d with the slower handler. A gate's noise was %s in throughput and %s in handler time (median).",
			len(s.baseline), len(s.candidate),
			format.Magnitude(medianNoise(same, "rates.applied_per_second")), format.Magnitude(medianNoise(same, "latency_seconds.service.p50")))
	}
	return evidence.Table(caption, rows), nil
}

func wantedAlarms() string     { return fmt.Sprintf("at most %g %% failed", 100*maxFalseAlarms) }
func wantedDetections() string { return fmt.Sprintf("at least %g %% failed", 100*minDetections) }

// decision is the report of one gate, and the number of pairs that it used.
type decision struct {
	*gate.Report

	pairs int
}

// runGates runs the given number of gates. draw picks the runs of each, from a random source that is
// seeded with the gate's number, so the outcome is repeatable.
func runGates(gates int, draw func(source *rand.Rand) (baseline, candidate []*result.Result)) ([]decision, error) {
	return inParallel(gates, func(i int) (d decision, err error) {
		baseline, candidate := draw(rand.New(rand.NewPCG(1, uint64(i))))
		d.Report, d.pairs, err = simulated.Decide(baseline, candidate)
		return d, err
	})
}

// neighbours draws n runs that are close in time, as in a real gate, so that slow machine drift
// does not count as noise. It picks them at random from a window of 1.25 n consecutive runs; with
// exactly n, there would be only a few dozen distinct gates.
func neighbours(source *rand.Rand, all []*result.Result, n int) []*result.Result {
	within := min(len(all), n+n/4)
	from := source.IntN(len(all) - within + 1)
	which := source.Perm(within)[:n]
	slices.Sort(which)
	out := make([]*result.Result, n)
	for i, k := range which {
		out[i] = all[from+k]
	}
	return out
}

// assignSides assigns runs to the two sides in the gate's order.
func assignSides(all []*result.Result) (a, b []*result.Result) {
	for i, step := range compare.Order(len(all) / 2) {
		if step.Side == compare.A {
			a = append(a, all[i])
		} else {
			b = append(b, all[i])
		}
	}
	return a, b
}

// nearest returns, for each of targets, the run of others that is closest in time, in order and
// without repeats. others must be at least as long as targets.
func nearest(targets, others []*result.Result) []*result.Result {
	out := make([]*result.Result, len(targets))
	k := 0
	for i, r := range targets {
		apart := func(k int) time.Duration { return others[k].Run.StartedAt.Sub(r.Run.StartedAt).Abs() }
		for k+len(targets)-i < len(others) && apart(k+1) < apart(k) {
			k++
		}
		out[i] = others[k]
		k++
	}
	return out
}

// medianNoise returns the median noise of a metric over the gates.
func medianNoise(all []decision, metric string) float64 {
	var noises []float64
	for _, d := range all {
		for _, c := range d.Checks {
			if c.Name == metric && c.Row != nil {
				noises = append(noises, c.Row.Noise)
			}
		}
	}
	return stats.Median(noises)
}

func countStatus(all []decision, status gate.Status) (n int) {
	for _, d := range all {
		if d.Status == status {
			n++
		}
	}
	return n
}

func gateRow(name string, all []decision, wanted string, met bool) []string {
	pairs := 0
	for _, d := range all {
		pairs += d.pairs
	}
	failed := countStatus(all, gate.Fail)
	passed := countStatus(all, gate.Pass)
	share := func(n int) string { return fmt.Sprintf("%.2f %%", 100*float64(n)/float64(len(all))) }
	return []string{
		name, fmt.Sprint(len(all)), fmt.Sprintf("%.1f", float64(pairs)/float64(len(all))),
		share(failed), share(len(all) - failed - passed), share(passed), wanted + ": " + grade(met),
	}
}
