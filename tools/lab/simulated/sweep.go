package simulated

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// cell is a setting of a sweep, with its true throughput and latency.
type cell struct{ goodput, sojourn float64 }

const (
	settings          = 16
	noiseSweepSojourn = 0.10 // standard deviation of the logarithm of the latency p99
	repeats           = 2
	maxFinalPairs     = 8 // maximum number of pairs of runs in the final, where the sweep compares its best settings
	noiseSweepGoodput = 0.015
)

func sweeps() []Question {
	ask := func(known string, special, others cell, minShare float64) Question {
		return Question{Command: "`sweep`", Truth: known, Cost: 5, MinRight: minShare, MaxWrong: 0.02, answer: func(source *rand.Rand) (Verdict, int, error) {
			best := source.IntN(settings)
			cells := slices.Repeat([]cell{others}, settings)
			cells[best] = special
			r, runs, err := choose(source, cells)
			if err != nil {
				return Undecided, runs, err
			}
			decision, taken := r.Decision()
			switch alike := special == others; {
			case decision != sweep.Recommended:
				return Undecided, runs, nil
			case alike && r.Choice.Final.Tie != nil, !alike && taken == best:
				return Right, runs, nil
			case alike: // among equal settings no choice is wrong, but only a reported tie is right
				return Undecided, runs, nil
			default:
				return Wrong, runs, nil
			}
		}}
	}
	return []Question{
		ask("16 settings get as much done, one with a tenth of the wait", cell{500, 0.1}, cell{500, 1}, 0.95),
		ask("one of 16 gets 10 % more done", cell{550, 0.1}, cell{500, 0.1}, 0.95),
		ask("16 settings are alike, which is a tie", cell{500, 0.1}, cell{500, 0.1}, 0.9),
	}
}

func (c cell) run(source *rand.Rand) *result.Result {
	return &result.Result{
		Verdict: result.Pass, Rates: result.Rates{Applied: result.Number(c.goodput * (1 + noiseSweepGoodput*source.NormFloat64()))},
		Latency: result.Latencies{Sojourn: &result.Latency{Count: 5000, P99: c.sojourn * math.Exp(noiseSweepSojourn*source.NormFloat64())}},
	}
}

// choose runs a sweep of simulated cells, and returns its report and the number of its runs.
func choose(source *rand.Rand, truth []cell) (r *sweep.Report, runs int, err error) {
	s := sweep.Series{Name: "known", Axes: []profile.Axis{{Key: "workers.prefetch"}}, Repeat: repeats, Pairs: maxFinalPairs, StopEarly: true}
	for i := range truth {
		s.Axes[0].Values = append(s.Axes[0].Values, strconv.Itoa(i+1))
		s.Cells = append(s.Cells, sweep.Cell{i})
		s.Profiles = append(s.Profiles, &profile.Profile{})
	}
	s.Run = func(_ context.Context, job sweep.Job) (*result.Result, error) {
		runs++
		return truth[job.Cell].run(source), nil
	}
	r, err = s.Go(context.Background())
	return r, runs, err
}
