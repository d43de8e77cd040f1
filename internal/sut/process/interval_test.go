package process

import (
	"math"
	"testing"
	"time"

	"spillway/internal/lifecycle"
)

const megabyte = 1_000_000

// samplesOf returns a sample for each second, with 10 messages and 50 ms of CPU time in each.
// change edits the i-th sample, and later ones continue from it.
func samplesOf(n int, change func(i int, s *sample)) (all []sample) {
	s := sample{memory: 100 * megabyte}
	for i := range n {
		s.at, s.cpu, s.finished = s.at+time.Second, s.cpu+50*time.Millisecond, s.finished+10
		change(i, &s)
		all = append(all, s)
	}
	return all
}

func wantNear(t *testing.T, what string, got *float64, want float64) {
	t.Helper()
	if got == nil {
		t.Errorf("%s is null, want %v", what, want)
	} else if math.Abs(*got-want) > 1e-9*max(1, want) {
		t.Errorf("%s = %v, want %v", what, *got, want)
	}
}

func TestCPUPerMessage_excludesStartUps(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(i int, s *sample){
		"the warm-up": func(i int, s *sample) {
			if i < 3 {
				s.cpu += time.Second
			}
		},
		"a start after the load's": func(i int, s *sample) {
			if i < 6 {
				s.cpu, s.finished = s.cpu+time.Second, 0
			}
		},
		"a restart": func(i int, s *sample) {
			if i >= 8 && i < 12 {
				s.generation, s.cpu, s.finished = 2, time.Duration(i-7)*time.Second, 80
			}
		},
		"a restart beside an instance that works": func(i int, s *sample) {
			if s.consumers = 8; i >= 8 && i < 12 {
				s.generation, s.cpu, s.consumers = 2, s.cpu+time.Second, 4
			}
		},
		"the shutdown": func(i int, s *sample) {
			if i >= 17 {
				s.cpu, s.finished = s.cpu+time.Second, 170
			}
		},
	} {
		steady := steadyIntervals(samplesOf(20, change), 3*time.Second)
		wantNear(t, name+": CPU time per message", cpuPerMessage(steady), 0.005)
		wantNear(t, name+": cores", cpuCores(steady, 16*time.Second), 0.05)
	}
}

func TestCPUPerMessage_coversEveryLife(t *testing.T) {
	t.Parallel()
	samples := samplesOf(20, func(i int, s *sample) {
		if i >= 10 {
			s.generation, s.cpu = 2, time.Duration(i)*150*time.Millisecond
		}
	})
	wantNear(t, "CPU time per message", cpuPerMessage(steadyIntervals(samples, 0)), 0.010)
}

func TestResourceFigures_nullWithoutMessages(t *testing.T) {
	t.Parallel()
	steady := steadyIntervals(samplesOf(20, func(_ int, s *sample) { s.finished = 0 }), 0)
	if cpu, cores, growth := cpuPerMessage(steady), cpuCores(steady, time.Hour), memoryGrowth(steady); cpu != nil || cores != nil || growth != nil {
		t.Errorf("CPU time %v, cores %v, growth %v; want none", cpu, cores, growth)
	}
	if growth := memoryGrowth(steadyIntervals(samplesOf(minGrowthSamples, func(int, *sample) {}), 0)); growth != nil {
		t.Errorf("growth of too few samples = %v, want none", *growth)
	}
}

func TestMemoryGrowth(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		megabytes func(i int) int
		want      float64
	}{
		"a leak":                  {func(i int) int { return 10 * i }, megabyte},
		"a leak after a warm-up":  {func(i int) int { return 10*i + 50*min(i, 10) }, megabyte},
		"a heap that levels off":  {func(i int) int { return 50 * min(i, 12) }, 0},
		"a heap that grows once":  {func(i int) int { return 500 * (i / 20) }, 0},
		"garbage collections":     {func(i int) int { return 50 * (i % 5) }, 0},
		"memory that is returned": {func(i int) int { return 500 - 10*i }, 0},
	} {
		samples := samplesOf(31, func(i int, s *sample) { s.memory = int64(100+tt.megabytes(i)) * megabyte })
		wantNear(t, name, memoryGrowth(steadyIntervals(samples, 0)), tt.want)
	}
}

func TestCountFinished_includesMessagesGivenUp(t *testing.T) {
	t.Parallel()
	h, samples := lifecycle.NewHistory(), []sample{{at: time.Second}, {at: 2 * time.Second}, {at: 3 * time.Second}}
	h.Done(0, 500*time.Millisecond)
	h.Done(0, 2500*time.Millisecond)
	h.Dropped(0, 2600*time.Millisecond)
	if countFinished(samples, h); samples[0].finished != 1 || samples[1].finished != 1 || samples[2].finished != 3 {
		t.Errorf("samples %+v, want 1, 1 and 3 finished", samples)
	}
}
