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
	"spillway/tools/lab/known"
	"spillway/tools/lab/runs"
)

const (
	gateFolder = "results/gate-power"
	gatesEach  = 5000 // without a change, and as many with one
	gatePairs  = 15   // of each gate at most

	falseAlarms = 0.025 // share of the gates that may fail without a change
	detections  = 0.9   // and of those that have to fail with one
)

// gateCase is a profile, and a change of it that a gate has to find.
type gateCase struct {
	dir               string // below gateFolder
	same, changed     string // names of its rows
	settings          []string
	change            string
	unchanged, slowed int // number of runs
}

var gateCases = []gateCase{
	{"", "no change", "handler 10 % slower", []string{"load.duration=6s", "expect.busy_machine=true"}, "workers.service.mean=44ms", 60, 40}, // instead of 40 ms
	{
		"retries", "with retries, no change", "with retries, tier of 1.5 s instead of 300 ms", []string{
			"load.rate=100", "load.warmup=0s", "load.duration=3s", "expect.busy_machine=true", "thresholds=[]", "topology.tiers=[300ms]", "topology.jitter=false",
			"faults=[{kind: workers.fail, from: 500ms, for: 250ms, fail: {transient: 1}}]",
		}, "topology.tiers=[1500ms]", 36, 18,
	},
}

// gateSample is the runs of a case, each kind in the order in which they were made.
type gateSample struct {
	gateCase

	was, is []*result.Result
}

// gateErrors measures how often a gate is wrong. It makes real runs of each case, unchanged and changed. The gate's own loop then decides over
// many draws from them.
func gateErrors(ctx context.Context, _ options) (table string, complete bool, err error) {
	samples := make([]gateSample, len(gateCases))
	for i, c := range gateCases {
		samples[i].gateCase = c
		if samples[i].was, samples[i].is, err = c.runs(ctx); err != nil {
			return "", false, err
		}
	}
	table, err = gateTable(samples, gatesEach)
	return table, true, err
}

func (c gateCase) runs(ctx context.Context) (unchanged, slowed []*result.Result, err error) {
	for i, slow := range mixed(c.unchanged, c.slowed) {
		folder, into, changes := "now", &unchanged, slices.Clone(c.settings)
		if slow {
			folder, into, changes = "slowed", &slowed, append(changes, c.change)
		}
		p, err := runs.Profile("gate", changes...)
		if err != nil {
			return nil, nil, err
		}
		r, err := runs.Make(ctx, filepath.Join(gateFolder, c.dir, folder, fmt.Sprintf("%03d", i+1)), p)
		if err != nil {
			return nil, nil, err
		}
		*into = append(*into, r)
	}
	began := func(a, b *result.Result) int { return a.Run.StartedAt.Compare(b.Run.StartedAt) }
	slices.SortFunc(unchanged, began) // an invalid run was made again later
	slices.SortFunc(slowed, began)
	return unchanged, slowed, nil
}

// mixed returns the order of the runs, true for a slowed one. Both kinds are spread evenly, so that a machine that changes within the half
// hour changes for both.
func mixed(unchanged, slowed int) []bool {
	order := make([]bool, unchanged+slowed)
	made := 0
	for i := range order {
		if made*len(order) <= i*slowed && made < slowed {
			order[i], made = true, made+1
		}
	}
	return order
}

// gateTable lets gates decide over the runs, and writes what they said.
func gateTable(samples []gateSample, gates int) (string, error) {
	rows := [][]string{{"", "gates", "mean pairs", "failed", "undecided", "passed", evidence.TargetColumn}}
	var caption string
	for i, s := range samples {
		same, err := decide(gates, func(source *rand.Rand) (was, is []*result.Result) {
			return inTurn(neighbours(source, s.was, 2*gatePairs))
		})
		if err != nil {
			return "", err
		}
		changed, err := decide(gates, func(source *rand.Rand) (was, is []*result.Result) {
			is = neighbours(source, s.is, gatePairs)
			return nearest(is, s.was), is
		})
		if err != nil {
			return "", err
		}
		rows = append(rows,
			gateRow(s.same, same, wantedAlarms(), float64(count(same, gate.Fail)) <= falseAlarms*float64(gates)),
			gateRow(s.changed, changed, wantedDetections(), float64(count(changed, gate.Fail)) >= detections*float64(gates)))
		if i > 0 {
			caption += fmt.Sprintf(" With %s: %d and %d runs.", s.dir, len(s.was), len(s.is))
			continue
		}
		e := s.was[0].Environment
		caption = fmt.Sprintf("%s: %d unchanged runs and %d with the slower handler. A gate's noise was %s in goodput and %s in handler time (median).",
			measuredOn(s.was[0].Run.StartedAt, e.Host.CPUs, e.Broker.Version, e.Postgres.Version), len(s.was), len(s.is),
			format.Magnitude(noise(same, "rates.applied_per_second")), format.Magnitude(noise(same, "latency_seconds.service.p50")))
	}
	return evidence.Table(caption, rows), nil
}

func wantedAlarms() string     { return fmt.Sprintf("at most %g %% failed", 100*falseAlarms) }
func wantedDetections() string { return fmt.Sprintf("at least %g %% failed", 100*detections) }

// decision is what one gate said, and after how many pairs.
type decision struct {
	*gate.Report

	pairs int
}

// decide lets gates decide, each over the runs that draw takes with a fixed seed of its own.
func decide(gates int, draw func(source *rand.Rand) (was, is []*result.Result)) ([]decision, error) {
	return inParallel(gates, func(i int) (d decision, err error) {
		was, is := draw(rand.New(rand.NewPCG(1, uint64(i))))
		d.Report, d.pairs, err = known.Decide(was, is)
		return d, err
	})
}

// neighbours draws n runs that were made next to each other, as those of a real gate are. What changes on a machine within the hour is then
// no part of the noise. They are all but a fifth of the runs of that time, others each time: otherwise there would be only some dozens of
// different gates.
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

// inTurn deals runs out to both sides, in the order in which a gate makes them.
func inTurn(all []*result.Result) (a, b []*result.Result) {
	for i, step := range compare.Order(len(all) / 2) {
		if step.Side == compare.A {
			a = append(a, all[i])
		} else {
			b = append(b, all[i])
		}
	}
	return a, b
}

// nearest returns for each run the one of the others that was made nearest to it, in their order and each once. There have to be as many.
func nearest(to, others []*result.Result) []*result.Result {
	out, k := make([]*result.Result, len(to)), 0
	for i, r := range to {
		apart := func(k int) time.Duration { return others[k].Run.StartedAt.Sub(r.Run.StartedAt).Abs() }
		for k+len(to)-i < len(others) && apart(k+1) < apart(k) {
			k++
		}
		out[i] = others[k]
		k++
	}
	return out
}

// noise returns the median noise of a metric over the gates.
func noise(all []decision, metric string) float64 {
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

func count(all []decision, said gate.Status) (n int) {
	for _, d := range all {
		if d.Status == said {
			n++
		}
	}
	return n
}

func gateRow(name string, all []decision, wanted string, met bool) []string {
	made := 0
	for _, d := range all {
		made += d.pairs
	}
	failed, passed := count(all, gate.Fail), count(all, gate.Pass)
	share := func(n int) string { return fmt.Sprintf("%.2f %%", 100*float64(n)/float64(len(all))) }
	return []string{
		name, fmt.Sprint(len(all)), fmt.Sprintf("%.1f", float64(made)/float64(len(all))),
		share(failed), share(len(all) - failed - passed), share(passed), wanted + ": " + verdict(met),
	}
}
