package random

import (
	"fmt"
	"math"
)

const (
	// MaxKeys limits the number of keys, so that indexes are exact as floats and fit an int on
	// every platform.
	MaxKeys = 1 << 30
	// MaxExponent limits the Zipf exponent. At 10, the second key is a thousand times rarer than
	// the first.
	MaxExponent = 10
)

// Keys is a distribution over the keys 0 to n-1, such as SKUs. The zero value always draws 0.
type Keys struct {
	n        int
	hotShare float64 // probability of the hot key 0; 0 if there is none
	zipf     *zipf   // distribution of the other keys; nil for uniform
}

// UniformKeys returns n keys, each drawn equally often. n is 1 to MaxKeys. Errors wrap ErrBadKeys.
//
//	P(i) = 1 / n       i = 0, 1, ... n-1
func UniformKeys(n int) (Keys, error) {
	if n < 1 || n > MaxKeys {
		return Keys{}, fmt.Errorf("%w: %d keys; want 1 to %d", ErrBadKeys, n, MaxKeys)
	}
	return Keys{n: n}, nil
}

// ZipfKeys returns n keys with a Zipf distribution; key 0 is the most frequent.
//
//	P(i) = (i + 1)^-s / H        i  key, 0 .. n-1        s  exponent, above 0 to MaxExponent
//	                             H  sum of j^-s over j = 1 .. n
//	P
//	| *
//	| *
//	| * *
//	| * * * * . . . . . . . . .
//	+----------------------------- i
//
// With s = 1 and 1,000 keys the first has 13 % of all messages and the first ten have 39 %. Errors
// wrap ErrBadKeys.
func ZipfKeys(s float64, n int) (Keys, error) {
	k, err := UniformKeys(n)
	if err != nil {
		return Keys{}, err
	}
	if err := checkPositive("the exponent", s); err != nil || s > MaxExponent {
		return Keys{}, fmt.Errorf("%w: exponent %v; want above 0, at most %d", ErrBadKeys, s, MaxExponent)
	}
	k.zipf = newZipf(s, n)
	return k, nil
}

// WithHot returns the same keys with key 0 as a hot key, which is drawn with probability share. The
// other n-1 keys follow the distribution of k, uniform or Zipf (with key 1 as the most frequent).
//
//	P(0) = h                     h  share, above 0 to 1
//	P(i) = (1 - h) P'(i - 1)     P' the distribution of k over n-1 keys, i = 1 .. n-1
//
// It has no effect on a single key. Errors wrap ErrBadKeys.
func (k Keys) WithHot(share float64) (Keys, error) {
	if !(share > 0 && share <= 1) {
		return Keys{}, fmt.Errorf("%w: hot share %v; want above 0, at most 1", ErrBadKeys, share)
	}
	if k.hotShare > 0 {
		return Keys{}, fmt.Errorf("%w: it already has a hot key", ErrBadKeys)
	}

	k.hotShare = share
	if k.zipf != nil && k.n > 1 {
		k.zipf = newZipf(k.zipf.s, k.n-1)
	}
	return k, nil
}

// Index returns the key of message seq.
func (k Keys) Index(seed uint64, seq int64) int {
	if k.n <= 1 {
		return 0
	}
	if k.hotShare == 0 {
		return k.drawNonHot(k.n, seed, seq)
	}
	if uniformFloat(bitsOf(seed, hotStream, seq, 0)) < k.hotShare {
		return 0
	}
	return 1 + k.drawNonHot(k.n-1, seed, seq)
}

// drawNonHot draws an index in [0, n), where n is the number of keys other than the hot one.
func (k Keys) drawNonHot(n int, seed uint64, seq int64) int {
	if k.zipf != nil {
		return k.zipf.index(seed, seq)
	}
	return uniformInt(bitsOf(seed, keyStream, seq, 0), n)
}

// zipf samples by rejection-inversion (Hörmann and Derflinger 1996, "Rejection-inversion to
// generate variates from monotone discrete distributions"). It is exact, uses constant memory, and
// needs about one attempt per sample for any n and s. A cumulative table would need 8 bytes per key
// and a search.
//
//	h(x) = x^-s                            over keys counted from 1
//	H(x) = integral of h from 1 to x       (x^(1-s) - 1) / (1 - s), or ln x where s = 1
//
// The area under h from k - 1/2 to k + 1/2 is at least h(k), since h is convex. A point on that
// area is drawn by H's inverse and accepted on the last h(k) of it, so each k is accepted in
// proportion to h(k).
type zipf struct {
	s         float64
	n         float64
	low, high float64 // range of the sampled area: H(1.5) - h(1) to H(n + 0.5)
	squeeze   float64 // a point at most this far below its key is accepted without computing more
}

func newZipf(s float64, n int) *zipf {
	z := &zipf{s: s, n: float64(n)}
	z.low = z.area(1.5) - 1
	z.high = z.area(z.n + 0.5)
	// The accepted range begins further below k as k grows, so the smallest key gives a distance
	// that is safe for all. That is key 2, because key 1 is accepted anywhere.
	z.squeeze = 2 - z.inverse(z.area(2.5)-z.height(2))
	return z
}

// maxAttempts limits the rejections per sample. At most 1 attempt in 50 is rejected (at exponents
// near 3), so all are rejected once in 10^27 samples.
const maxAttempts = 16

func (z *zipf) index(seed uint64, seq int64) int {
	k := 1.0
	for attempt := range uint64(maxAttempts) {
		u := z.low + uniformFloat(bitsOf(seed, keyStream, seq, attempt))*(z.high-z.low)
		x := z.inverse(u)
		k = min(max(math.Round(x), 1), z.n)
		if k-x <= z.squeeze || u >= z.area(k+0.5)-z.height(k) {
			break
		}
	}
	return int(k) - 1
}

func (z *zipf) height(x float64) float64 { return math.Exp(-z.s * math.Log(x)) }

// area is H in the comment on zipf, as height is h. Near s = 1 the closed form is 0 / 0; expm1
// preserves precision.
func (z *zipf) area(x float64) float64 {
	log := math.Log(x)
	p := 1 - z.s
	if p == 0 {
		return log
	}
	return math.Expm1(p*log) / p
}

// inverse returns x with H(x) = a.
func (z *zipf) inverse(a float64) float64 {
	p := 1 - z.s
	if p == 0 {
		return math.Exp(a)
	}
	return math.Exp(math.Log1p(max(p*a, -1)) / p) // p*a is below -1 only through rounding
}
