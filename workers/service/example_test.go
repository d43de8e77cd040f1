package service_test

import (
	"fmt"
	"log"
	"time"

	"spillway/workers/service"
)

func ExampleTime_Draw() {
	const seed, messages = 1, 100_000
	serviceTime, err := service.NewTime(service.Exponential, 20*time.Millisecond, 0, 0, 0, seed)
	if err != nil {
		log.Fatal(err)
	}
	var total time.Duration
	for seq := range int64(messages) {
		total += serviceTime.Draw(seq, 1)
	}
	fmt.Println("mean:", (total / messages).Round(time.Millisecond))
	// Output: mean: 20ms
}

// With two slots, the third and fourth of four simultaneous calls wait for the first two.
func ExampleSharedCapacity() {
	downstream := service.NewSharedCapacity(2)
	for range 4 {
		fmt.Println(downstream.Call(0, 80*time.Millisecond))
	}
	// Output:
	// 80ms
	// 80ms
	// 160ms
	// 160ms
}
