package main

import (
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

// benchmark compares sides that do the same: spillway, and something that is known or plainer.
type benchmark struct {
	name  string
	sides []side
	rows  []row
	times float64 // turns for each pair that is asked for; 0 is 1
	peer  *peer   // other program that is one of the sides; nil for none
}

func (b benchmark) String() string { return b.name }

// side is measured once in each turn.
type side struct {
	name    string
	measure func(ctx context.Context) (turn, error)
}

// turn has the figures of one turn, by side and unit, as in "spillway msg/s".
type turn map[string]float64

// record is what is kept of a benchmark.
type record struct {
	Program  string `json:"program"`
	Measured string `json:"measured"`         // when, and on what
	Server   string `json:"server,omitempty"` // that is not named there
	Turns    []turn `json:"turns"`
}

// measure returns the figures of so many turns. It measures those that are not in the file, and all of them for another program.
func (b *benchmark) measure(ctx context.Context, o options, now record, wanted int) (*record, error) {
	path := filepath.Join("results/lab", b.name+".json") // Git ignores it: the program would count as changed
	kept, err := runs.Load[record](path)
	if err != nil {
		return nil, err
	}
	if kept == nil || kept.Program != now.Program || strings.Contains(now.Program, "+dirty") || o.again {
		kept = &now
		if b.peer != nil && b.peer.broker != profile.BrokerRabbitMQ {
			product, version, err := versionAt(ctx, b.peer.broker)
			if err != nil {
				return nil, err
			}
			kept.Server = product + " " + version
		}
	}
	for len(kept.Turns) < wanted {
		fmt.Fprintf(os.Stderr, "%s: %d of %d\n", b.name, len(kept.Turns)+1, wanted)
		began := time.Now()
		t, err := b.turn(ctx, len(kept.Turns))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", b.name, err)
		}
		kept.Turns = append(kept.Turns, t)
		if err := runs.Save(path, kept); err != nil {
			return nil, err
		}
		if n := len(kept.Turns); n == minTurns || n == wanted { // as soon as there is an interval, and with all that is known
			for _, sentence := range b.tooNoisy(kept.Turns, wanted, time.Since(began)) {
				fmt.Fprintln(os.Stderr, sentence)
			}
		}
	}
	return kept, nil
}

// turn measures each side once, in the order A B, B A, so that a machine that changes does so for all.
func (b *benchmark) turn(ctx context.Context, n int) (turn, error) {
	sides, all := slices.Clone(b.sides), turn{}
	if n%2 == 1 {
		slices.Reverse(sides)
	}
	for _, s := range sides {
		figures, err := s.measure(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		for unit, x := range figures {
			all[s.name+" "+unit] = x
		}
	}
	return all, nil
}

// valuesOf returns a figure of all turns that have it.
func valuesOf(turns []turn, figure string) (values []float64) {
	for _, t := range turns {
		if x, has := t[figure]; has {
			values = append(values, x)
		}
	}
	return values
}

// below reports whether each of some figures is less than each of others. It takes retryTurns of each to say so.
func below(low, high []float64) bool {
	return min(len(low), len(high)) >= retryTurns && slices.Max(low) < slices.Min(high)
}

// spread writes the median of such values with the least and the greatest.
func spread(values []float64, turns int, text func(float64) string) string {
	if len(values) == 0 {
		return "-"
	}
	said := text(stats.Median(values))
	if least, most := text(slices.Min(values)), text(slices.Max(values)); least != most {
		said += fmt.Sprintf(" (%s to %s)", least, most)
	}
	if len(values) < turns {
		said += fmt.Sprintf(", %d of %d runs", len(values), turns)
	}
	return said
}
