package result

// PerWorker compares the built-in workers that handled the most and the fewest messages during the measured load.
type PerWorker struct {
	Busiest WorkerLoad `json:"busiest"`
	Idlest  WorkerLoad `json:"idlest"`

	Keys Spread `json:"-"` // evidence for Bottleneck: the shards or partitions; zero unless a key chooses the worker
}

// WorkerLoad is what one worker did during the measured load.
type WorkerLoad struct {
	Index    int64   `json:"index"`    // from 0
	Handled  int64   `json:"handled"`  // finished attempts
	Held     float64 `json:"held"`     // mean number of messages between their delivery and the end of their attempt
	Handlers float64 `json:"handlers"` // share of its handlers' time in attempts
}

// IsUneven reports whether one worker handled or held far more than the other, beyond chance. It is false for nil.
func (w *PerWorker) IsUneven() bool {
	const ratio, leastHandled, leastHeld = 1.5, 20, 2
	if w == nil {
		return false
	}
	return float64(w.Busiest.Handled) > ratio*float64(w.Idlest.Handled)+leastHandled || w.Idlest.Held > ratio*w.Busiest.Held+leastHeld
}
