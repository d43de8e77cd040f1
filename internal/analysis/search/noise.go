package search

import "slices"

// maxProbesWithNoise replaces MaxProbes once a noisy run has failed. Repeating that run costs
// probes. If the repeats pass, the probes that narrowed the interval below that value were wasted
// too. Beyond this limit, a search only repeats the lowest failed value.
const maxProbesWithNoise = 2 * MaxProbes

func (s *Search) maxProbes() int {
	n := MaxProbes
	if slices.ContainsFunc(s.Probes, Probe.failedInNoise) {
		n = maxProbesWithNoise
	}
	if s.expected != nil { // a wrong model must leave as many runs as none does
		n += len(modelFactors)
	}
	return n
}

func (p Probe) failedInNoise() bool { return p.Noisy && !p.Holds }

// restsOnOneNoisyRun reports whether a value failed only once, and that in a noisy run.
func (s *Search) restsOnOneNoisyRun(value float64) bool {
	_, failed := s.Votes(value)
	return failed == 1 && s.failedOnlyInNoise(value)
}

// failedOnlyInNoise reports whether a value has failed runs, all of them noisy.
func (s *Search) failedOnlyInNoise(value float64) bool {
	failures := s.failuresAt(value)
	return len(failures) > 0 && !slices.ContainsFunc(failures, func(p Probe) bool { return !p.Noisy })
}

// noiseJustBegan reports whether noise may explain the last run, and the one before it had none. Such noise
// may be over by the next run, so the failure is repeated at once. On a machine that stays noisy,
// repeating every failure would double the runs, and the repeat is needless if a lower value fails
// too.
func (s *Search) noiseJustBegan() bool {
	n := len(s.Probes)
	isNoisy := n > 0 && s.Probes[n-1].Noisy && s.Probes[n-1].noiseMayExplain()
	wasNoisy := n > 1 && s.Probes[n-2].Noisy
	return isNoisy && !wasNoisy
}
