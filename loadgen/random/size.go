package random

import (
	"fmt"
	"math"
	"sort"
)

const (
	// MaxBytes limits a body to 16 MiB, RabbitMQ's default maximum (release notes of 4.0).
	MaxBytes = 16 << 20
	// MaxWeights limits the length of a list of sizes, which is written by hand.
	MaxWeights = 1000
)

// Size is a distribution of body sizes. The zero value draws 0 bytes.
type Size struct {
	kind       sizeKind
	min, max   int       // bytes
	logMedian  float64   // lognormal: natural logarithm of the median
	sigma      float64   // lognormal: standard deviation of the logarithm
	sizes      []int     // weighted: bytes
	cumulative []float64 // weighted: cumulative weights
}

type sizeKind int

const (
	uniformSize sizeKind = iota // a fixed size is a uniform range of one value
	lognormalSize
	weightedSize
)

// Weight is a body size and its frequency relative to the other entries of a list.
type Weight struct {
	Bytes  int
	Weight float64 // above 0; weights need not add up to 1
}

// Fixed returns the same size for all messages, clamped to the range from 1 to MaxBytes bytes.
func Fixed(bytes int) Size {
	bytes = min(max(bytes, 1), MaxBytes)
	return Size{min: bytes, max: bytes}
}

// UniformSize returns uniformly distributed sizes from minSize to maxSize bytes, inclusive.
//
//	P(b) = 1 / (maxSize - minSize + 1)
//
// Errors wrap ErrBadSize.
func UniformSize(minSize, maxSize int) (Size, error) {
	if err := checkBytes(minSize, maxSize); err != nil {
		return Size{}, err
	}
	return Size{kind: uniformSize, min: minSize, max: maxSize}, nil
}

// LognormalSize returns lognormally distributed sizes, which are typical of documents and API
// bodies: most are small, and a few are very large.
//
//	b = median x e^(sigma z)      z  standard normal      median  bytes, half of all bodies are below it
//	mean = median x e^(sigma^2 / 2)                       sigma   spread of the logarithm, above 0
//
//	       .-.
//	      |   '.
//	     |      '-._
//	    |           ''--..______
//	 0 ---+----+----+----+----+---- bytes
//	       median
//
// With sigma 1, 1% of bodies exceed 10 times the median, and 0.1% exceed 22 times. Sizes are
// rounded to a byte and clamped to [minSize, maxSize], as a producer's own limit would do. Clamping
// preserves the median but shifts the mean. The median must be within the bounds. Errors wrap
// ErrBadSize.
func LognormalSize(median, sigma float64, minSize, maxSize int) (Size, error) {
	if err := checkBytes(minSize, maxSize); err != nil {
		return Size{}, err
	}
	if !(median >= float64(minSize) && median <= float64(maxSize) && median > 0) {
		return Size{}, fmt.Errorf("%w: median %v; want %d to %d bytes", ErrBadSize, median, minSize, maxSize)
	}
	if err := checkPositive("sigma", sigma); err != nil {
		return Size{}, fmt.Errorf("%w: %w", ErrBadSize, err)
	}
	return Size{kind: lognormalSize, min: minSize, max: maxSize, logMedian: math.Log(median), sigma: sigma}, nil
}

// WeightedSize returns sizes from a list.
//
//	P(b_i) = w_i / sum of w
//
// The list is copied. Errors wrap ErrBadSize: an empty list, more than MaxWeights, a size or weight
// out of range.
func WeightedSize(list []Weight) (Size, error) {
	if len(list) == 0 || len(list) > MaxWeights {
		return Size{}, fmt.Errorf("%w: the list has %d sizes; want 1 to %d", ErrBadSize, len(list), MaxWeights)
	}

	s := Size{kind: weightedSize}
	total := 0.0
	for _, each := range list {
		if err := checkBytes(each.Bytes, each.Bytes); err != nil {
			return Size{}, err
		}
		if err := checkPositive("a weight", each.Weight); err != nil {
			return Size{}, fmt.Errorf("%w: %w", ErrBadSize, err)
		}
		total += each.Weight
		s.sizes = append(s.sizes, each.Bytes)
		s.cumulative = append(s.cumulative, total)
	}

	if math.IsInf(total, 0) {
		return Size{}, fmt.Errorf("%w: the sum of the weights is not finite", ErrBadSize)
	}
	return s, nil
}

func checkBytes(minSize, maxSize int) error {
	if minSize < 0 || minSize > maxSize || maxSize > MaxBytes {
		return fmt.Errorf("%w: %d to %d bytes is not within 0 to %d", ErrBadSize, minSize, maxSize, MaxBytes)
	}
	return nil
}

// Bytes returns the size of the body of message seq, in bytes.
func (s Size) Bytes(seed uint64, seq int64) int {
	if s.kind == uniformSize && s.min == s.max {
		return s.min
	}

	random := bitsOf(seed, sizeStream, seq, 0)
	switch s.kind {
	case lognormalSize:
		return s.lognormal(uniformFloat(random))
	case weightedSize:
		return s.weighted(uniformFloat(random))
	default:
		return s.min + uniformInt(random, s.max-s.min+1)
	}
}

// lognormal returns the quantile of the distribution at u.
func (s Size) lognormal(u float64) int {
	z := math.Sqrt2 * math.Erfinv(2*u-1)
	bytes := math.Round(math.Exp(s.logMedian + s.sigma*z))
	return int(min(max(bytes, float64(s.min)), float64(s.max)))
}

func (s Size) weighted(u float64) int {
	last := len(s.cumulative) - 1
	return s.sizes[sort.Search(last, func(i int) bool { return u*s.cumulative[last] < s.cumulative[i] })]
}
