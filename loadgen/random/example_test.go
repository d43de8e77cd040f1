package random_test

import (
	"fmt"
	"log"

	"spillway/loadgen/random"
)

// A size depends only on the seed and the sequence number, so a republished message is identical.
func ExampleSize_Bytes() {
	sizes, err := random.UniformSize(500, 1500)
	if err != nil {
		log.Fatal(err)
	}
	const seed = 1
	for _, seq := range []int64{0, 1, 2, 0} {
		fmt.Printf("message %d: %d bytes\n", seq, sizes.Bytes(seed, seq))
	}
	// Output:
	// message 0: 575 bytes
	// message 1: 825 bytes
	// message 2: 587 bytes
	// message 0: 575 bytes
}

func ExampleKeys_WithHot() {
	keys, err := random.UniformKeys(1000)
	if err != nil {
		log.Fatal(err)
	}
	if keys, err = keys.WithHot(0.3); err != nil {
		log.Fatal(err)
	}
	const seed, messages = 1, 100_000
	hot := 0
	for seq := range int64(messages) {
		if keys.Index(seed, seq) == 0 {
			hot++
		}
	}
	fmt.Printf("share of key 0: %.2f\n", float64(hot)/messages)
	// Output: share of key 0: 0.30
}
