package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// budget limits the time of a study, and notes the cases that did not fit.
type budget struct {
	deadline time.Time // zero means no limit
	leftOut  []string
}

var errNoCaseFits = errors.New("no case was finished within the budget; BUDGET=0 measures all")

// withinBudget measures cases until the budget ends, and returns the results in the order of the cases. With a budget, it
// measures in an order drawn from the seed, so that other seeds reach other cases. The case under way at the deadline is
// interrupted, and left out like those after it.
func withinBudget[C, R any](ctx context.Context, o options, cases []C, name func(C) string, measure func(context.Context, C) (R, error)) ([]R, error) {
	limited := ctx
	order := rand.New(rand.NewPCG(o.seed, 0)).Perm(len(cases))
	if o.budget.deadline.IsZero() {
		slices.Sort(order)
	} else {
		var cancel context.CancelFunc
		limited, cancel = context.WithDeadline(ctx, o.budget.deadline)
		defer cancel()
	}

	finished := map[int]R{}
	for _, i := range order {
		if limited.Err() != nil {
			break
		}
		r, err := measure(limited, cases[i])
		if limited.Err() != nil { // an interrupted case may lack runs without reporting an error
			break
		}
		if err != nil {
			return nil, err
		}
		finished[i] = r
	}
	if ctx.Err() != nil {
		return nil, errStopped
	}

	var results []R
	for i, c := range cases {
		if r, isFinished := finished[i]; isFinished {
			results = append(results, r)
		} else {
			o.budget.leftOut = append(o.budget.leftOut, name(c))
		}
	}
	if len(results) == 0 {
		return nil, errNoCaseFits
	}
	return results, nil
}

// note returns the lines that follow the table of a study that left out cases, or "".
func (b *budget) note() string {
	if len(b.leftOut) == 0 {
		return ""
	}
	return fmt.Sprintf("\nLeft out for lack of time: %s.\nNo page was written. BUDGET=0 measures all.\n", strings.Join(b.leftOut, ", "))
}

// tooFewCases is the grade of a share that the measured cases do not decide. It is no failure.
const tooFewCases = "too few cases"

// gradeShare grades a required share of good trials. If the budget left out trials, the target is missed
// only if they could not have saved it, and is never met.
func gradeShare(good, measured, leftOut int, required float64) string {
	isReachable := float64(good+leftOut)/float64(measured+leftOut) >= required // false without trials
	if isReachable && leftOut > 0 {
		return tooFewCases
	}
	return grade(isReachable)
}
