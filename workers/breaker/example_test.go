package breaker_test

import (
	"fmt"
	"time"

	"spillway/workers/breaker"
)

// The breaker opens after two failures, and closes again after a successful probe.
func Example() {
	b := breaker.New(breaker.Settings{
		FailureRatio: 0.5, Window: 10 * time.Second, MinSamples: 2, OpenFor: 5 * time.Second, Probes: 1,
	})
	call := func(now time.Duration, success bool) {
		ticket, ok, wait := b.Allow(now)
		if !ok {
			fmt.Printf("%v: not allowed for another %v\n", now, wait)
			return
		}
		b.Done(ticket, success, now)
		fmt.Printf("%v: success %t, breaker %v\n", now, success, b.State(now))
	}
	call(1*time.Second, false)
	call(2*time.Second, false)
	call(3*time.Second, true)
	call(7*time.Second, true)
	// Output:
	// 1s: success false, breaker closed
	// 2s: success false, breaker open
	// 3s: not allowed for another 4s
	// 7s: success true, breaker closed
}
