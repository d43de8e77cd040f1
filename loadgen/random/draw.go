// Package random samples the body size and the key of each message, such as the SKU (product
// number) of an order. A sample is a pure function of the run's seed and the message's sequence
// number. There is no state, so messages are identical whether they are built in any order, by any
// goroutine, again after a crash, or by another instance. (Lognormal sizes and Zipf keys use
// exponentials, whose last bit may differ between CPU architectures; one sample in many millions
// then differs, too.)
//
// Sizes and keys use separate streams of random numbers, so they are independent.
//
// The package imports no other spillway package. All values are immutable and safe for concurrent
// use, and sampling does not allocate.
package random

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
)

// Errors of the constructors. The error text names the argument and the problem.
var (
	// ErrBadSize is returned for invalid sizes, weights or distribution parameters.
	ErrBadSize = errors.New("invalid body size")
	// ErrBadKeys is returned for an invalid number of keys, exponent or share.
	ErrBadKeys = errors.New("invalid key distribution")
)

// A stream is mixed into the seed, so that each kind of sample gets its own random numbers. The
// values are arbitrary, but distinct.
const (
	sizeStream uint64 = 0x73697a65
	hotStream  uint64 = 0x686f74
	keyStream  uint64 = 0x6b657973
)

// gamma is 2^64 divided by the golden ratio, made odd: multiples of it are spread evenly over the
// 64-bit numbers.
const gamma uint64 = 0x9e3779b97f4a7c15

// bitsOf returns 64 random bits for the i-th sample of a message. They are element seq of a
// SplitMix64 generator (Steele, Lea, Flood 2014, "Fast splittable pseudorandom number generators"),
// whose state is a counter and so allows random access. seed, stream and i determine the counter's
// start.
func bitsOf(seed, stream uint64, seq int64, i uint64) uint64 {
	start := mix(mix(seed+stream*gamma) + i*gamma)
	return mix(start + uint64(seq)*gamma)
}

// mix is a bijection in which every input bit flips each output bit with a probability of about 1/2
// (variant 13 of Stafford's finalisers of MurmurHash3).
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// uniformFloat maps random bits to a number in (0, 1). It excludes 0 and 1, where logarithms and quantiles
// are infinite.
func uniformFloat(random uint64) float64 {
	return (float64(random>>12) + 0.5) / (1 << 52)
}

// uniformInt maps random bits to an integer in [0, n), for n > 0. Its bias is less than n / 2^64.
func uniformInt(random uint64, n int) int {
	high, _ := bits.Mul64(random, uint64(n))
	return int(high)
}

// checkPositive returns an error, labelled with name, unless value is finite and above 0.
func checkPositive(name string, value float64) error {
	if !(value > 0) || math.IsInf(value, 0) {
		return fmt.Errorf("%s is %v, not a finite number above 0", name, value)
	}
	return nil
}

// Chance returns a pseudorandom number in [0, 1) that is determined by seed and n.
func Chance(seed, n uint64) float64 {
	var source rand.PCG
	source.Seed(seed, n)
	return float64(source.Uint64()>>11) / (1 << 53)
}
