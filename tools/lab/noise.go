package main

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"spillway/internal/analysis/stats"
)

// undecided is said of a value that keeps its bound while an end of its interval does not.
const undecided = "**undecided**"

// mostTurns is how many are still worth a try: against PerfTest they take about two hours.
const mostTurns = 200

// turnsToDecide returns about how many turns it takes until no bound lies within the interval, which narrows with their square root. It is 0 where none
// does, and above mostTurns where there is no hope.
func (r *row) turnsToDecide(value stats.Interval, turns int) int {
	if r.wanted == "" || r.exact || turns < minTurns {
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
	return int(math.Ceil(min(float64(turns)*tooWide*tooWide, mostTurns+1)))
}

// tooNoisy returns a sentence for each row that the planned turns will hardly decide, with what it would take. A turn takes so long.
func (b *benchmark) tooNoisy(turns []turn, planned int, each time.Duration) (sentences []string) {
	for _, r := range b.rows {
		value, err := r.value(turns)
		needed := r.turnsToDecide(value, len(turns))
		if err != nil || needed <= planned { // the table tells of the error
			continue
		}
		takes := fmt.Sprintf("a quieter machine, or over %d pairs", mostTurns)
		if needed <= mostTurns {
			takes = fmt.Sprintf("a quieter machine, or about %d pairs, %.0f min in all: make bench-self ONLY=%s PAIRS=%.0f",
				needed, math.Ceil(each.Minutes()*float64(needed)), b.name, math.Ceil(float64(needed)/cmp.Or(b.times, 1)))
		}
		sentences = append(sentences, fmt.Sprintf("%s: %s after %d pairs. This is too noisy for %d pairs to decide %q. It takes %s",
			r.measure, r.result(value, len(turns)), len(turns), planned, r.wish(), takes))
	}
	return sentences
}
