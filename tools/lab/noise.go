package main

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"spillway/internal/analysis/stats"
)

// undecided grades a value that meets its bound while one end of its interval does not.
const undecided = "**undecided**"

// maxRounds is the highest number of rounds worth suggesting: that many take about two hours in a
// comparison with PerfTest.
const maxRounds = 200

// roundsToDecide estimates how many rounds it takes until the interval excludes the bound; an
// interval narrows with the square root of the rounds. It returns 0 if the interval already does or
// does not matter, and maxRounds+1 if more than maxRounds are needed.
func (r *row) roundsToDecide(value stats.Interval, rounds int) int {
	if r.wanted == "" || r.noInterval || rounds < minRounds {
		return 0
	}
	if r.bound <= value.Low || r.bound >= value.High {
		return 0
	}
	end := value.High
	if r.bound < value.Mid {
		end = value.Low
	}
	tooWide := (end - value.Mid) / (r.bound - value.Mid)
	return int(math.Ceil(min(float64(rounds)*tooWide*tooWide, maxRounds+1)))
}

// noiseWarnings returns a warning for each row that the planned rounds are unlikely to decide, with the
// time that deciding it would take.
func (b *benchmark) noiseWarnings(rounds []round, planned int, perRound time.Duration) (sentences []string) {
	for _, r := range b.rows {
		value, err := r.value(rounds)
		needed := r.roundsToDecide(value, len(rounds))
		if err != nil || needed <= planned { // the table reports the error
			continue
		}
		takes := fmt.Sprintf("a quieter machine, or over %d pairs", maxRounds)
		if needed <= maxRounds {
			takes = fmt.Sprintf("a quieter machine, or about %d pairs, %.0f min in all: make lab STUDY=speed ONLY=%s PAIRS=%.0f",
				needed, math.Ceil(perRound.Minutes()*float64(needed)), b.name, math.Ceil(float64(needed)/cmp.Or(b.roundsPerPair, 1)))
		}
		sentences = append(sentences, fmt.Sprintf("%s: %s after %d pairs. This is too noisy for %d pairs to decide %q. It takes %s",
			r.label, r.resultCell(value, len(rounds)), len(rounds), planned, r.targetText(), takes))
	}
	return sentences
}
