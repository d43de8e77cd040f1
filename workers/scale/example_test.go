package scale_test

import (
	"fmt"
	"time"

	"spillway/workers/scale"
)

// The autoscaler adds workers immediately, and removes one per Hold.
func ExampleScale() {
	s := scale.New(scale.Settings{Min: 1, Max: 4, Depth: 100, Hold: 10 * time.Second})
	workers := 1
	for i, ready := range []int{250, 1000, 0, 0, 0} {
		now := time.Duration(i) * 10 * time.Second
		workers = s.Want(now, workers, ready)
		fmt.Printf("%v: %d ready, %d workers\n", now, ready, workers)
	}
	// Output:
	// 0s: 250 ready, 3 workers
	// 10s: 1000 ready, 4 workers
	// 20s: 0 ready, 4 workers
	// 30s: 0 ready, 3 workers
	// 40s: 0 ready, 2 workers
}

// The limit grows while calls are fast and it is fully used, and shrinks after a slow call.
func ExampleLimit() {
	limit := scale.NewLimit(scale.LimitSettings{Target: 100 * time.Millisecond, Min: 1, Max: 10})
	const succeeded, full = true, true
	for range 100 {
		limit.Done(0, 20*time.Millisecond, succeeded, full)
	}
	fmt.Println("after fast calls:", limit.Value())
	limit.Done(time.Second, 2*time.Second, succeeded, full)
	fmt.Println("after a slow call:", limit.Value())
	// Output:
	// after fast calls: 10
	// after a slow call: 8
}
