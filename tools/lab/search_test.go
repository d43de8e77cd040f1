//go:build all

package main

import (
	"math"
	"strings"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// found returns a setting whose searches found the given rates. The surrounding runs put its limit
// between 700 and 735.
func found(rates ...float64) *searchCheck {
	s := &searchCheck{question: &question{name: "some handlers"}, grid: &search.Search{Goal: search.Rate{}}, anyRun: &result.Result{}}
	for _, rate := range rates {
		s.answers = append(s.answers, answer{rate, rate * 1.04, 8})
	}
	for _, rate := range []float64{670, 700, 735, 770} {
		for range runsPerValue {
			s.grid.Probes = append(s.grid.Probes, search.Probe{Value: rate, Holds: rate <= 700})
		}
	}
	return s
}

func TestTheWorstSearchCounts(t *testing.T) {
	t.Parallel()
	for worst, want := range map[float64]string{728: "| 4.0 % | met |", 805: "| 15.0 % | **missed** |"} {
		if table := searchTable([]*searchCheck{found(700, worst, 690)}); !strings.Contains(table, want) || !strings.Contains(table, "| 700 msg/s to 735 msg/s |") {
			t.Errorf("want %q in\n%s", want, table)
		}
	}
}

func TestWithoutALimitThereIsNothingToCompare(t *testing.T) {
	t.Parallel()
	s := found(700)
	s.grid.Probes = s.grid.Probes[:2*runsPerValue] // every rate was sustained
	if !math.IsInf(s.maxError(), 1) {
		t.Errorf("without a limit the search is %v apart", s.maxError())
	}
	s = found(700)
	s.answers[0].lowestFailed = 0
	if !math.IsInf(s.maxError(), 1) {
		t.Error("a search that found no limit met the bound")
	}
}

func TestEveryQuestionIsOneThatTheProgramCanAsk(t *testing.T) {
	t.Parallel()
	for _, q := range questions() {
		s, err := q.newSearch()
		if err != nil {
			t.Errorf("%s: %v", q.name, err)
			continue
		}
		p := s.ProfileFor(10)
		if p.Load.Duration == 0 || q.outage != (len(p.Faults) == 1) {
			t.Errorf("%s: load for %v, faults %+v", q.name, p.Load.Duration, p.Faults)
		}
		if _, err := profile.Parse(profile.Source{Name: "asked", Data: profile.Marshal(p)}, nil); err != nil {
			t.Errorf("%s: %v", q.name, err)
		}
	}
}

func TestAnswersAreReadAsTheProgramWritesThem(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]answer{
		`{"sustained_per_second": 700, "missed_per_second": 735, "probes": [{}, {}]}`:          {700, 735, 2},
		`{"loads": [{"survived_seconds": 6, "missed_seconds": null, "probes": [{}, {}, {}]}]}`: {6, 0, 3},
	} {
		q := question{outage: strings.Contains(status, "loads")}
		if got, err := q.parseAnswer([]byte(status)); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", status, got, err, want)
		}
	}
}
