package arrival_test

import (
	"fmt"
	"log"
	"strings"
	"time"

	"spillway/loadgen/arrival"
)

// A schedule of 2 messages/s for one second, followed by 4 messages/s for another.
func ExampleFromShape() {
	shape, err := arrival.NewSteps([]float64{2, 4}, 2*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	process, err := arrival.FromShape(shape, arrival.Constant, 0)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(process.Total(), "arrivals")
	for due, ok := process.Next(); ok; due, ok = process.Next() {
		fmt.Println(due)
	}
	// Output:
	// 6 arrivals
	// 0s
	// 500ms
	// 1s
	// 1.25s
	// 1.5s
	// 1.75s
}

func ExampleNewRamp() {
	ramp, err := arrival.NewRamp(0, 100, 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("rate at 5s:", ramp.Rate(5*time.Second))
	fmt.Println("arrivals before 5s:", ramp.Integral(5*time.Second))
	fmt.Println("arrival 20 is due at:", ramp.Invert(20))
	// Output:
	// rate at 5s: 50
	// arrivals before 5s: 125
	// arrival 20 is due at: 2s
}

func ExampleReadReplay() {
	const file = `id,time
17,2026-03-01T12:00:00.000Z
18,2026-03-01T12:00:00.250Z
19,2026-03-01T12:00:02.000Z
`
	recording, err := arrival.ReadReplay(strings.NewReader(file))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(recording.Column)
	fmt.Println(recording.Times)
	// Output:
	// column 2, "time"
	// [0s 250ms 2s]
}
