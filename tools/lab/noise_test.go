//go:build all

package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestANoisyMachineIsToldWhatItWouldTake(t *testing.T) {
	t.Parallel()
	six := roundsOf(100, 150, 200, 200, 250, 400) // the median is 2, its interval 1 to 4
	for name, line := range map[string]struct {
		row     row
		rounds  []round
		planned int
		want    string // suffix of the message
	}{
		"an interval twice too wide takes four times the pairs": {row{wanted: atMost, bound: 3}, six, 10,
			`speed: 2x (1 to 4) after 6 pairs. This is too noisy for 10 pairs to decide "at most 3x". ` +
				"It takes a quieter machine, or about 24 pairs, 12 min in all: make lab STUDY=speed ONLY=test PAIRS=12"},
		"the end on the side of the bound counts": {row{wanted: atMost, bound: 1.75}, six, 10, "96 pairs, 48 min in all: make lab STUDY=speed ONLY=test PAIRS=48"},
		"a median on the bound has no hope":       {row{wanted: atLeast, bound: 2}, six, 10, "a quieter machine, or over 200 pairs"},
		"enough pairs are planned":                {row{wanted: atMost, bound: 3}, six, 24, ""},
		"it is met":                               {row{wanted: atMost, bound: 4}, six, 6, ""},
		"it is missed":                            {row{wanted: atLeast, bound: 5}, six, 6, ""},
		"the interval is not judged":              {row{wanted: atMost, bound: 3, noInterval: true}, six, 6, ""},
		"there is no interval yet":                {row{wanted: atMost, bound: 3}, six[:5], 10, ""},
	} {
		line.row.label, line.row.key, line.row.baseKey = "speed", "a msg/s", "b msg/s"
		b := benchmark{name: "test", rows: []row{line.row}, roundsPerPair: 2}
		got := strings.Join(b.noiseWarnings(line.rounds, line.planned, 30*time.Second), "\n")
		if !strings.HasSuffix(got, line.want) || (line.want == "" && got != "") {
			t.Errorf("%s: %q, want %q", name, got, line.want)
		}
	}
}

func TestNoiseIsToldOfBeforeTheSeventhPair(t *testing.T) {
	t.Chdir(t.TempDir())
	status := must.Get(os.Create("said"))(t)
	defer status.Close()
	defer func(usual *os.File) { os.Stderr = usual }(os.Stderr)
	os.Stderr = status
	rate := 0.0
	b := benchmark{
		name: "test", rows: []row{{key: "a msg/s", wanted: atMost, bound: 4}},
		sides: []side{{"a", func(context.Context) (round, error) { rate++; return round{"msg/s": rate}, nil }}},
	}
	must.Get(b.measure(t.Context(), options{}, record{}, 10))(t)
	early, _, _ := strings.Cut(string(must.Get(os.ReadFile("said"))(t)), "7 of 10")
	if !strings.Contains(early, "too noisy for 10 pairs") {
		t.Errorf("until then it said:\n%s", early)
	}
}
