package retry_test

import (
	"fmt"
	"time"

	"spillway/workers/retry"
)

func ExampleBudget_Decide() {
	budget := retry.Budget{Attempts: 4, Tiers: []retry.Tier{
		{Name: "5s", Routes: []retry.Route{{Key: "retry.5s", Delay: 5 * time.Second}}},
		{Name: "30s", Routes: []retry.Route{{Key: "retry.30s", Delay: 30 * time.Second}}},
	}}
	for attempt := 1; attempt <= 4; attempt++ {
		d := budget.Decide(retry.Failure{Class: retry.Transient, Attempt: attempt})
		if d.Park {
			fmt.Printf("attempt %d: park (%s)\n", attempt, d.Reason)
		} else {
			fmt.Printf("attempt %d: publish to %s, retry in %v\n", attempt, d.Key, d.Delay)
		}
	}
	// Output:
	// attempt 1: publish to retry.5s, retry in 5s
	// attempt 2: publish to retry.30s, retry in 30s
	// attempt 3: publish to retry.30s, retry in 30s
	// attempt 4: park (attempts-exhausted)
}

// When every message fails, a shared budget limits retries to a fraction of the first attempts.
func ExampleTokens() {
	tokens := retry.NewTokens(retry.TokenSettings{Ratio: 0.25})
	retries := 0
	for range 100 {
		tokens.First(time.Second)
		if tokens.Spend(time.Second) {
			retries++
		}
	}
	fmt.Println(retries, "of 100 messages are retried")
	// Output: 25 of 100 messages are retried
}
