//go:build all

package simulated

import (
	"testing"

	"spillway/internal/testutil/must"
)

// asked is the number of repetitions per question. `make lab STUDY=answers` uses more.
const asked = 60

func TestAnswersAreRightAsOftenAsTheyHaveToBe(t *testing.T) {
	t.Parallel()
	for _, q := range Questions() {
		t.Run(q.Command+" "+q.Truth, func(t *testing.T) {
			t.Parallel()
			var tally Tally
			for n := range max(3, asked/q.Cost) {
				v, runs, err := q.Ask(n)
				must.Do(t, err)
				tally.Add(v, runs)
			}
			if !q.Met(&tally) {
				t.Errorf("right, undecided, wrong: %v; want right in %v, wrong in %v at most", tally.Answers, q.MinRight, q.MaxWrong)
			}
		})
	}
}
