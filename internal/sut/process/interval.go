package process

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
)

// sample is the state of all processes of the service at one time.
type sample struct {
	at         time.Duration
	generation int // see Service.running
	consumers  int // of the work queue; 0 if they were not counted in this generation
	cpu        time.Duration
	memory     int64
	finished   int64 // messages that were done or given up by then; set by countFinished
}

// steadyInterval is a series of samples between which no instance started or stopped.
type steadyInterval []sample

// countFinished adds the message counts to the samples. A run knows them only after its audit.
func countFinished(samples []sample, h *lifecycle.History) {
	var before sample
	for i := range samples {
		ended, _ := h.Count(before.at, samples[i].at)
		samples[i].finished = before.finished + ended
		before = samples[i]
	}
}

// steadyIntervals splits the samples from loadStart on wherever a process started or exited. It leaves out the
// start-up after each such change, which lasts until a message is finished and the queue has all its consumers.
func steadyIntervals(samples []sample, loadStart time.Duration) (all []steadyInterval) {
	allConsumers := 0
	for _, s := range samples {
		allConsumers = max(allConsumers, s.consumers)
	}
	var first sample // of its generation
	steady := false
	for i, s := range samples {
		if i == 0 || s.generation != first.generation {
			first = s
			steady = false
		}
		if !steady && s.finished > first.finished && s.consumers == allConsumers {
			all = append(all, nil)
			steady = true
		}
		if steady && s.at >= loadStart {
			all[len(all)-1] = append(all[len(all)-1], s)
		}
	}
	return slices.DeleteFunc(all, func(s steadyInterval) bool { return len(s) == 0 })
}

// progress drops the samples at which no further message was finished, and so the idle time after the last message.
func (s steadyInterval) progress() steadyInterval {
	return slices.CompactFunc(slices.Clone(s), func(a, b sample) bool { return a.finished == b.finished })
}

// used returns the differences between the last sample and the first.
func (s steadyInterval) used() (cpu, elapsed time.Duration, messages int64) {
	if len(s) == 0 {
		return 0, 0, 0
	}
	first := s[0]
	last := s[len(s)-1]
	cpu = max(0, last.cpu-first.cpu) // the sum can fall: the CPU time of a child that nobody waits for is lost at its exit
	return cpu, last.at - first.at, last.finished - first.finished
}

// cpuPerMessage returns the CPU time per finished message in seconds, or nil without any.
func cpuPerMessage(all []steadyInterval) *float64 {
	var seconds, total float64
	for _, s := range all {
		cpu, _, messages := s.progress().used()
		seconds += cpu.Seconds()
		total += float64(messages)
	}
	return result.Number(seconds / total)
}

// cpuCores returns the mean number of busy CPUs until loadEnd, or nil without two samples.
func cpuCores(all []steadyInterval, loadEnd time.Duration) *float64 {
	var busy, total time.Duration
	for _, s := range all {
		cpu, elapsed, _ := slices.DeleteFunc(slices.Clone(s), func(x sample) bool { return x.at > loadEnd }).used()
		busy += cpu
		total += elapsed
	}
	return result.Number(busy.Seconds() / total.Seconds())
}

// minGrowthSamples gives each third of an interval a median that one outlier does not move.
const minGrowthSamples = 9

// memoryGrowth returns the bytes per message by which memory kept rising, or nil if no interval is
// long enough to tell. It compares the medians of the thirds of the longest interval, and takes the
// lower of the two slopes: a leak has both, but a heap that grows once or levels off has only one.
func memoryGrowth(all []steadyInterval) *float64 {
	var longest steadyInterval
	for _, s := range all {
		if p := s.progress(); len(p) > len(longest) {
			longest = p
		}
	}
	n := len(longest)
	if n < minGrowthSamples {
		return nil
	}
	early := longest[:n/3].median()
	middle := longest[n/3 : n-n/3].median()
	late := longest[n-n/3:].median()
	slope := func(a, b sample) float64 { return float64(b.memory-a.memory) / float64(b.finished-a.finished) }
	return result.Number(max(0, min(slope(early, middle), slope(middle, late))))
}

// median returns the median memory at the median message count.
func (s steadyInterval) median() sample {
	byMemory := slices.SortedFunc(slices.Values(s), func(a, b sample) int { return cmp.Compare(a.memory, b.memory) })
	return sample{memory: byMemory[len(s)/2].memory, finished: s[len(s)/2].finished}
}
