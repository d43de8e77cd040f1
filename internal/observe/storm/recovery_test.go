package storm_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"spillway/internal/observe/storm"
)

// fluid is a queue with a constant load and an outage from 5 s on. The messages of the outage wait in
// the queue, or for a retry delay if there is one.
type fluid struct {
	rate, capacity float64
	outage, delay  time.Duration
	load           time.Duration // after the outage
	knowsCapacity  bool
}

const fluidStep = 100 * ms

func (f fluid) run() (storm.Series, storm.Window) {
	w := storm.Window{Start: 5 * sec, End: 5*sec + f.outage, LoadEnd: 5*sec + f.outage + f.load, Drained: true}
	if f.knowsCapacity {
		w.MaxRate = f.capacity
	}
	s := storm.Series{Width: fluidStep}
	type message struct{ due, returns time.Duration }
	var queue, tier []message
	credit := 0.0
	for at := time.Duration(0); at <= w.LoadEnd || len(queue)+len(tier) > 0; at += fluidStep {
		down := at >= w.Start && at < w.End
		for len(tier) > 0 && tier[0].returns <= at {
			queue = append(queue, tier[0])
			tier = tier[1:]
		}
		if at < w.LoadEnd {
			arrivals := int(f.rate * fluidStep.Seconds())
			s.Arrivals = append(s.Arrivals, arrivals)
			for range arrivals {
				queue = append(queue, message{due: at})
			}
		}
		for down && f.delay > 0 && len(queue) > 0 {
			tier = append(tier, message{queue[0].due, at + f.delay})
			queue = queue[1:]
		}
		s.Goodput = fill(s.Goodput, len(s.Goodput), int(at/sec)+1, 0)
		for credit = math.Mod(credit, 1) + f.capacity*fluidStep.Seconds(); !down && credit >= 1 && len(queue) > 0; credit-- {
			queue = queue[1:]
			s.Goodput[at/sec]++
		}
		sample := storm.Sample{At: at, Debt: len(tier), Queued: len(queue)}
		for _, waiting := range [][]message{queue, tier} {
			for _, m := range waiting {
				sample.Age = max(sample.Age, at-m.due)
			}
		}
		s.Samples = append(s.Samples, sample)
		w.RunEnd = at
	}
	return s, w
}

func (f fluid) analyse() storm.Storm { return analyse(f.run()) }

// truth returns the recovery time under a load that is long enough.
func (f fluid) truth(t *testing.T) time.Duration {
	t.Helper()
	f.load = f.delay + 20*f.outage + 10*sec
	got := f.analyse()
	if got.Outcome != storm.Recovered {
		t.Fatalf("%+v: %s under a long load", f, got.Outcome)
	}
	return got.Recovery
}

func within(got, want time.Duration, share float64) bool {
	return math.Abs((got - want).Seconds()) <= share*want.Seconds()+0.5
}

func TestRecovery_countsOnlyUnderLoad(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fluid
		want      storm.Stability
		estimated bool
	}{
		"a backlog that drained under load":                {fluid{rate: 100, capacity: 200, outage: 4 * sec, load: 10 * sec}, storm.Recovered, false},
		"a backlog that drained only without load":         {fluid{rate: 20, capacity: 22, outage: 6 * sec, load: 3 * sec}, storm.Undecided, true},
		"only a retry delay remained":                      {fluid{rate: 100, capacity: 1000, outage: 4 * sec, delay: 20 * sec, load: 5 * sec}, storm.Recovered, false},
		"the same, with a capacity that is known":          {fluid{rate: 100, capacity: 1000, outage: 4 * sec, delay: 20 * sec, load: 5 * sec, knowsCapacity: true}, storm.Recovered, false},
		"retries that only the end of the load makes room": {fluid{rate: 100, capacity: 110, outage: 4 * sec, delay: 20 * sec, load: 5 * sec, knowsCapacity: true}, storm.Undecided, true},
		"a fault that ends with the load":                  {fluid{rate: 100, capacity: 200, outage: 4 * sec}, storm.Undecided, false},
		"the same, with a known capacity":                  {fluid{rate: 100, capacity: 200, outage: 4 * sec, knowsCapacity: true}, storm.Undecided, true},
		"no spare capacity":                                {fluid{rate: 100, capacity: 100, outage: 4 * sec, load: 5 * sec, knowsCapacity: true}, storm.Undecided, false},
	} {
		got := c.analyse()
		switch {
		case got.Outcome != c.want || (got.Estimate > 0) != c.estimated || got.LoadEndedFirst != (c.want == storm.Undecided):
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		case got.LoadEndedFirst && got.UnderLoad != c.load:
			t.Errorf("%s: %v under load, want %v", name, got.UnderLoad, c.load)
		case c.estimated && !within(got.Estimate, c.truth(t), 0.1):
			t.Errorf("%s: estimated %v, want %v", name, got.Estimate, c.truth(t))
		}
	}
}

// However early the load ends, a recovery is either the true one or unknown.
func TestRecovery_shorterLoadIsNeverWrong(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	known := 0
	const cases = 200
	for range cases {
		f := fluid{rate: float64(10 * (2 + random.IntN(10))), knowsCapacity: true}
		f.capacity = f.rate * (1.1 + 3*random.Float64()*random.Float64())
		f.outage = time.Duration(1+random.IntN(5)) * sec
		f.delay = time.Duration(random.IntN(2)*random.IntN(15)) * sec
		f.load = time.Duration(random.IntN(150)) * fluidStep
		truth := f.truth(t)
		switch got := f.analyse(); {
		case got.HasRecovered() && !within(got.Recovery, truth, 0.15):
			t.Errorf("%+v: recovered in %v, but needs %v", f, got.Recovery, truth)
		case got.HasRecovered():
			known++
		case got.Outcome != storm.Undecided || got.UnderLoad > truth:
			t.Errorf("%+v: %+v, but recovers in %v", f, got, truth)
		}
	}
	if known < cases/4 || known > 3*cases/4 {
		t.Errorf("%d of %d recoveries are known, so one side is hardly tested", known, cases)
	}
}

func TestRecovery_faultThatOutlastsTheLoad(t *testing.T) {
	t.Parallel()
	p := newPath().level(10*sec, 20*sec, sec, 5)
	p.window.End = 41 * sec
	if got := p.analyse(); got.Outcome != storm.Recovered || got.Recovery != 0 {
		t.Errorf("within bounds since 20 s: %+v", got)
	}
	if got := p.level(20*sec, 40500*ms, sec, 5).analyse(); got.Outcome != storm.Undecided || got.UnderLoad != 0 {
		t.Errorf("within bounds only since the load ended: %+v", got)
	}
}

func TestRecovery_withoutArrivalsIsNotMetastable(t *testing.T) {
	t.Parallel()
	p := newPath().level(10*sec, 50*sec, sec, 0)
	p.series.Arrivals = fill(nil, 0, 10, 1000) // a backlog
	p.series.Goodput = fill(nil, 0, 40, 50)
	if got := p.analyse(); got.Outcome != storm.Undecided {
		t.Errorf("outcome %s, want undecided", got.Outcome)
	}
}
