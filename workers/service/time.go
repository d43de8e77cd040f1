// Package service simulates a handler's service time and failures.
//
// Samples are hashes of the message's sequence number, the attempt and the run's seed, rather than
// values from a random stream. They are therefore independent of the order in which workers receive
// messages, and a run is reproducible. The package never sleeps and has no clock; the workers and
// the simulator get the same samples. It imports no other spillway package. All values are safe for
// concurrent use, and all but SharedCapacity are immutable.
package service

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// Service time distributions, by their names in profiles.
const (
	Fixed       = "fixed"
	Uniform     = "uniform"
	Exponential = "exponential"
	Lognormal   = "lognormal"
)

// Errors of NewTime.
var (
	// ErrUnknownDistribution is returned for an unknown distribution name.
	ErrUnknownDistribution = errors.New("unknown service time distribution")
	// ErrBadTime is returned for a negative time, a minimum above the maximum, or a sigma that is
	// negative or not finite.
	ErrBadTime = errors.New("invalid service time")
)

// Time is a distribution of service times. The zero value always draws 0.
//
// With u uniform over (0, 1) and z standard normal, both of one draw:
//
//	fixed        mean
//	uniform      min + u x (max - min)
//	exponential  -mean x ln(u)
//	lognormal    exp(m + sigma x z)   m = ln(mean) - sigma^2 / 2
//
// so that mean is the mean of the distribution in each case; the median of lognormal is below it,
// by exp(-sigma^2 / 2).
type Time struct {
	distribution    string
	mean, low, high float64   // nanoseconds
	sigma           float64   // standard deviation of the logarithm, no unit
	quantiles       Quantiles // if not nil, it replaces the fields above
	seed            uint64
}

// Quantiles describes any distribution of times. It must be safe for concurrent use.
type Quantiles interface {
	// Quantile returns the time, not negative, that a share of the calls does not exceed.
	Quantile(share float64) time.Duration
}

// NewQuantileTime returns the distribution with the given quantiles.
func NewQuantileTime(q Quantiles, seed uint64) Time { return Time{quantiles: q, seed: seed} }

// NewTime returns a distribution. Fixed, Exponential and Lognormal use mean; Uniform uses low and
// high; Lognormal also uses sigma. Unused parameters are ignored. Errors wrap
// ErrUnknownDistribution or ErrBadTime.
func NewTime(distribution string, mean, low, high time.Duration, sigma float64, seed uint64) (Time, error) {
	t := Time{
		distribution: distribution, mean: float64(mean), low: float64(low), high: float64(high), sigma: sigma, seed: seed,
	}
	if err := t.check(); err != nil {
		return Time{}, fmt.Errorf("service time: %w", err)
	}
	return t, nil
}

func (t Time) check() error {
	switch t.distribution {
	case Fixed, Exponential:
		return require(t.mean >= 0, "the mean is negative")
	case Uniform:
		return require(t.low >= 0 && t.low <= t.high, "min is negative or above max")
	case Lognormal:
		if !(t.sigma >= 0) || math.IsInf(t.sigma, 0) {
			return fmt.Errorf("%w: sigma is negative or not finite", ErrBadTime)
		}
		return require(t.mean >= 0, "the mean is negative")
	default:
		return fmt.Errorf("%w: %q", ErrUnknownDistribution, t.distribution)
	}
}

func require(holds bool, problem string) error {
	if holds {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrBadTime, problem)
}

// Draw returns the service time of one attempt at one message, never negative and at most MaxTime.
// The same seed, sequence and attempt always give the same time.
func (t Time) Draw(seq int64, attempt int) time.Duration {
	return time.Duration(min(t.nanoseconds(uniform(t.seed, saltTime, seq, attempt)), float64(MaxTime)))
}

// IsZero reports whether every draw is 0.
func (t Time) IsZero() bool {
	if t.distribution == Uniform {
		return t.high == 0
	}
	return t.mean == 0 && t.quantiles == nil
}

// MaxTime caps a sampled service time. Exponential and lognormal distributions are unbounded, and
// handler timeouts are far shorter.
const MaxTime = 24 * time.Hour

func (t Time) nanoseconds(u float64) float64 {
	if t.quantiles != nil {
		return float64(t.quantiles.Quantile(u))
	}

	switch t.distribution {
	case Uniform:
		return t.low + u*(t.high-t.low)
	case Exponential:
		return -t.mean * math.Log(u)
	case Lognormal:
		z := math.Sqrt2 * math.Erfinv(2*u-1)
		return t.mean * math.Exp(t.sigma*z-t.sigma*t.sigma/2)
	default: // Fixed, and the zero Time, whose mean is 0
		return t.mean
	}
}

// Salts keep the samples of one message independent: whether it fails must not depend on how long
// it takes.
const (
	saltTime    = 0x73657276_69636574
	saltMessage = 0x6d657373_61676566
	saltAttempt = 0x61747465_6d707466
)

// uniform returns a number in (0, 1), both ends excluded, since logarithms and the inverse of the
// error function are infinite there. It is the same for the same arguments and independent between
// different ones.
func uniform(seed, salt uint64, seq int64, attempt int) float64 {
	h := mix(mix(mix(seed^salt)^uint64(seq)) ^ uint64(attempt))
	return (float64(h>>12) + 0.5) / (1 << 52)
}

// mix is the finaliser of SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number
// generators, 2014): every input bit changes half of the output bits. Package retry has its own
// copy, so that neither imports another package.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
