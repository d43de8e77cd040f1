//go:build all

package serviceplans

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"spillway/internal/report/plandoc"
	"spillway/internal/testutil/must"
)

// `make lab STUDY=plan-service` runs a thousand trials. These are its first, and those that were once wrong.
func TestRun_noneIsWrong(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, 2, 3, 4, 5, 6, 7, 8, 26, 55, 149, 159, 165, 472, 810, 5107, 5135} {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			t.Parallel()
			trial := must.Get(Run(n))(t)
			if v := trial.Verdict(); v == Wrong || v == Withheld {
				t.Errorf("%s %s, and the true oldest age is %.0f s; %s", trial.Plan.Verdict(), plandoc.Headline(trial.Plan), trial.Oldest, trial.BrokenLaw)
			}
		})
	}
}

// Two instances of 10 msg/s get 15 msg/s. An outage of 100 s leaves 1,500 messages, of which the first is the oldest.
func TestSimulate_agreesWithArithmetic(t *testing.T) {
	t.Parallel()
	e := episode{steps: []step{{15, 1000}}, even: true, outageFrom: 100, outageFor: 100, instances: 2, speed: 1, cutOff: 2000}
	o := (&service{each: 10}).simulate(e, rand.New(rand.NewPCG(1, 1)))
	if o.handled != o.offered || o.oldest < 99.9 || o.oldest > 100.3 || o.longestQueue < 1490 || o.longestQueue > 1510 {
		t.Errorf("%+v", o)
	}
}
