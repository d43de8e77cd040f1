//go:build all

package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// roundsOf builds rounds of two sides. The second always has a rate of 100/s.
func roundsOf(rates ...float64) (rounds []round) {
	for _, rate := range rates {
		rounds = append(rounds, round{"a msg/s": rate, "b msg/s": 100})
	}
	return rounds
}

func TestTheEndOfTheIntervalThatSpeaksAgainstUsIsJudged(t *testing.T) {
	t.Parallel()
	ten := []float64{100, 110, 120, 130, 140, 150, 160, 170, 180, 190} // the median is 1.45, its interval 1.1 to 1.8
	for name, line := range map[string]struct {
		row   row
		rates []float64
		want  string
	}{
		"the lower end reaches a least":         {row{wanted: atLeast, bound: 1.1}, ten, "at least 1.1x: met"},
		"the lower end does not":                {row{wanted: atLeast, bound: 1.11}, ten, "at least 1.11x: **undecided**"},
		"the upper end keeps below a most":      {row{wanted: atMost, bound: 1.8}, ten, "at most 1.8x: met"},
		"the upper end does not":                {row{wanted: atMost, bound: 1.79}, ten, "at most 1.79x: **undecided**"},
		"the median is above a most":            {row{wanted: atMost, bound: 1.44}, ten, "at most 1.44x: **missed**"},
		"the median is below a least":           {row{wanted: atLeast, bound: 1.46}, ten, "at least 1.46x: **missed**"},
		"the value itself is judged if exact":   {row{wanted: atMost, bound: 1.45, noInterval: true}, ten, "at most 1.45x: met"},
		"five turns have no interval":           {row{wanted: atLeast, bound: 1}, ten[5:], "at least 1x: too few pairs"},
		"five turns are enough where that does": {row{wanted: atLeast, bound: 1.5, noInterval: true, needRounds: 5}, ten[5:], "at least 1.5x: met"},
		"a row for information":                 {row{}, ten, "-"},
		"the worst turn":                        {row{wanted: atLeast, bound: 1.01, summary: smallest}, ten, "at least 1.01x: **missed**"},
	} {
		line.row.key, line.row.baseKey = "a msg/s", "b msg/s"
		if cells, err := line.row.cells(roundsOf(line.rates...)); err != nil || cells[2] != line.want {
			t.Errorf("%s: %q, %v; want %q", name, cells, err, line.want)
		}
	}
}

func TestARowSaysItsFiguresWithTheirUnits(t *testing.T) {
	t.Parallel()
	rounds := []round{}
	for range 6 {
		rounds = append(rounds, round{"our own us/msg": 26.04, "plain loop us/msg": 12078.9})
	}
	rounds[0]["our own us/msg"] = 13.02
	for want, r := range map[string]row{
		"b|0.002x (0.001 to 0.002)|at most 0.65x: met|26.0 us/msg, 12,079 us/msg": {key: "our own us/msg", baseKey: "plain loop us/msg", wanted: atMost, bound: 0.65, digits: 3},
		"b|26 us/msg (13 to 26)|-|": {key: "our own us/msg"},
	} {
		r.label = "b"
		cells, err := r.cells(rounds)
		if err != nil || !slices.Equal(cells, strings.Split(want, "|")) {
			t.Errorf("%q, %v; want %s", cells, err, want)
		}
	}
}

func TestASideThatDidNothingIsNoWin(t *testing.T) {
	t.Parallel()
	r := row{key: "a msg/s", baseKey: "b msg/s", wanted: atLeast, bound: 1}
	for _, rounds := range [][]round{{{"a msg/s": 1, "b msg/s": 0}}, {{"a msg/s": 1}}, {{"b msg/s": 1}}} {
		if cells, err := r.cells(rounds); !errors.Is(err, errNoFigure) {
			t.Errorf("%v gives %q, %v", rounds, cells, err)
		}
	}
}

func TestARowCanBeADifference(t *testing.T) {
	t.Parallel()
	r := row{label: "added", key: "wire ms", baseKey: "outside ms", minus: true, wanted: atMost, bound: 0.3, digits: 2, noInterval: true, needRounds: 3}
	cells, err := r.cells([]round{{"wire ms": 1.5, "outside ms": 1.6}, {"wire ms": 2.2, "outside ms": 2}, {"wire ms": 3.9, "outside ms": 3}})
	if got, want := strings.Join(cells, "|"), "added|0.20 ms|at most 0.3 ms: met|2.2 ms, 2.0 ms"; err != nil || got != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}
