package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/tools/lab/runs"
)

// benchmark compares sides that do the same work: spillway, and a peer or a simpler baseline.
type benchmark struct {
	name          string
	sides         []side
	rows          []row
	roundsPerPair float64 // multiplies -pairs to give the number of rounds; 0 means 1
	peer          *peer   // external program that is the last of the sides; nil for none
	leftOut       string  // why it could not be measured on this machine, once that has shown
}

func (b benchmark) String() string { return b.name }

// side is one of the programs or configurations that a benchmark compares. It is measured once in
// each round.
type side struct {
	name    string
	measure func(ctx context.Context) (round, error)
}

// round holds the figures (measured numbers) of one round, keyed by side and unit, as in "spillway
// msg/s". A side returns its own figures without the side's name, as in "msg/s".
type round map[string]float64

// record is the saved result of a benchmark.
type record struct {
	Program  string  `json:"program"`
	Measured string  `json:"measured"`         // date, machine and build
	Server   string  `json:"server,omitempty"` // product and version of the peer's broker; "" for RabbitMQ, which Measured names
	Rounds   []round `json:"turns"`
}

// measure returns a record with at least the given number of rounds. It reuses saved rounds of the
// same build; otherwise it starts from current, which has no rounds yet.
func (b *benchmark) measure(ctx context.Context, o options, current record, wantedRounds int) (*record, error) {
	path := filepath.Join("results/lab", b.name+".json") // Git must ignore this directory, or the build would count as modified
	saved, err := runs.Load[record](path)
	if err != nil {
		return nil, err
	}
	isOfThisBuild := saved != nil && saved.Program == current.Program && !strings.Contains(current.Program, "+dirty")
	if !isOfThisBuild || o.remeasure {
		saved = &current
		if b.peer != nil && b.peer.broker != profile.BrokerRabbitMQ {
			product, version, err := versionAt(ctx, b.peer.broker)
			if err != nil {
				return nil, err
			}
			saved.Server = product + " " + version
		}
	}
	for len(saved.Rounds) < wantedRounds {
		fmt.Fprintf(os.Stderr, "%s: %d of %d\n", b.name, len(saved.Rounds)+1, wantedRounds)
		started := time.Now()
		t, err := b.measureRound(ctx, len(saved.Rounds))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", b.name, err)
		}
		saved.Rounds = append(saved.Rounds, t)
		if err := runs.Save(path, saved); err != nil {
			return nil, err
		}
		if n := len(saved.Rounds); n == minRounds || n == wantedRounds { // warn as soon as there is an interval, and again at the end
			for _, sentence := range b.noiseWarnings(saved.Rounds, wantedRounds, time.Since(started)) {
				fmt.Fprintln(os.Stderr, sentence)
			}
		}
	}
	return saved, nil
}

// measureRound measures each side once. Odd rounds reverse the order (A B, B A), so that machine
// drift affects all sides equally.
func (b *benchmark) measureRound(ctx context.Context, n int) (round, error) {
	sides := slices.Clone(b.sides)
	all := round{}
	if n%2 == 1 {
		slices.Reverse(sides)
	}
	for _, s := range sides {
		figures, err := s.measure(ctx)
		if err := cmp.Or(err, ctx.Err()); err != nil { // an interrupted run has figures, but of a shorter load
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		for unit, x := range figures {
			all[s.name+" "+unit] = x
		}
	}
	return all, nil
}

// valuesOf returns a figure from all rounds that have it.
func valuesOf(rounds []round, figure string) (values []float64) {
	for _, t := range rounds {
		if x, has := t[figure]; has {
			values = append(values, x)
		}
	}
	return values
}

// allBelow reports whether every value of low is less than every value of high. It is false if
// either has fewer than comparisonRounds values, since chance could then explain the gap.
func allBelow(low, high []float64) bool {
	return min(len(low), len(high)) >= comparisonRounds && slices.Max(low) < slices.Min(high)
}

// medianAndRange formats the median, minimum and maximum of values. If there are fewer values than rounds,
// it says so.
func medianAndRange(values []float64, rounds int, text func(float64) string) string {
	if len(values) == 0 {
		return "-"
	}
	out := text(stats.Median(values))
	if low, peak := text(slices.Min(values)), text(slices.Max(values)); low != peak {
		out += fmt.Sprintf(" (%s to %s)", low, peak)
	}
	if len(values) < rounds {
		out += fmt.Sprintf(", %d of %d runs", len(values), rounds)
	}
	return out
}
