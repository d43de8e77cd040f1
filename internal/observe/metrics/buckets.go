package metrics

import "slices"

// LatencyBuckets returns a copy of the classic bucket bounds of every latency histogram, in
// seconds.
func LatencyBuckets() []float64 { return slices.Clone(latencyBuckets) }
