package random

import "slices"

// Bounds returns the smallest and the largest size that can be drawn, in bytes.
//
// Deprecated: It exists for users of package draw.
func (s Size) Bounds() (minSize, maxSize int) {
	if s.kind == weightedSize {
		return slices.Min(s.sizes), slices.Max(s.sizes)
	}
	return s.min, s.max
}

// N returns the number of keys.
//
// Deprecated: It exists for users of package draw.
func (k Keys) N() int { return max(1, k.n) }
