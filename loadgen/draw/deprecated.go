// Package draw is the former name of package random.
//
// Deprecated: Use spillway/loadgen/random.
package draw

import "spillway/loadgen/random"

// Limits of package random.
const (
	MaxBytes    = random.MaxBytes
	MaxWeights  = random.MaxWeights
	MaxKeys     = random.MaxKeys
	MaxExponent = random.MaxExponent
)

// Errors of package random.
var (
	ErrBadSize = random.ErrBadSize
	ErrBadKeys = random.ErrBadKeys
)

type (
	// Size is [random.Size].
	Size = random.Size
	// Weight is [random.Weight].
	Weight = random.Weight
	// Keys is [random.Keys].
	Keys = random.Keys
)

// Fixed calls [random.Fixed].
func Fixed(bytes int) Size { return random.Fixed(bytes) }

// FixedSize returns one size for all messages, 0 to MaxBytes. Errors wrap ErrBadSize.
func FixedSize(bytes int) (Size, error) { return random.UniformSize(bytes, bytes) }

// UniformSize calls [random.UniformSize].
func UniformSize(minSize, maxSize int) (Size, error) { return random.UniformSize(minSize, maxSize) }

// LognormalSize calls [random.LognormalSize].
func LognormalSize(median, sigma float64, minSize, maxSize int) (Size, error) {
	return random.LognormalSize(median, sigma, minSize, maxSize)
}

// WeightedSize calls [random.WeightedSize].
func WeightedSize(list []Weight) (Size, error) { return random.WeightedSize(list) }

// UniformKeys calls [random.UniformKeys].
func UniformKeys(n int) (Keys, error) { return random.UniformKeys(n) }

// ZipfKeys calls [random.ZipfKeys].
func ZipfKeys(s float64, n int) (Keys, error) { return random.ZipfKeys(s, n) }
