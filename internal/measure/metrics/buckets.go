package metrics

import "slices"

// LatencyBuckets returns the upper bounds of the classic buckets of every latency histogram, in seconds. The slice is the caller's.
func LatencyBuckets() []float64 { return slices.Clone(latencyBuckets) }
