package result

import (
	"encoding/json"
	"testing"
)

// shortenedOutage returns a run at scale 0.01 with an outage of 6 s that parked 43 messages.
func shortenedOutage() *Result {
	r := &Result{Profile: json.RawMessage(`{"topology": {"time_scale": 0.01}}`), Observed: SeeAll}
	r.RetryStorm = Storm{Outcome: StormRecovered, RecoverySeconds: Number(1.5)}
	r.Faults = []Fault{{StartSeconds: 1, EndSeconds: 7, Storm: &r.RetryStorm}}
	r.Latency.Sojourn, r.OldestAge.Unsettled = &Latency{Min: 0.04}, &Age{Max: 7}
	r.Messages.Parked, r.Messages.ParkedValid = 43, new(int64(43))
	return r
}

func TestProduction(t *testing.T) {
	t.Parallel()
	retriedOnce := func(age float64) func(*Result) {
		return func(r *Result) {
			r.Faults, r.RetryStorm, r.Messages.RetriesPerMessage = nil, Storm{}, map[string]int64{"1": 2}
			r.OldestAge.Retry, r.OldestAge.Unsettled.Max = &Age{Max: 0.25}, age
		}
	}
	for name, row := range map[string]struct {
		change func(*Result)
		want   [3]float64 // age, recovery and parked; 0 for null
	}{
		"an outage":              {func(*Result) {}, [3]float64{700, 150, 4300}},
		"real time":              {func(r *Result) { r.Profile = nil }, [3]float64{}},
		"an unscaled timer":      {func(r *Result) { r.Findings = []Finding{{Code: CodeUnscaledTimer}} }, [3]float64{}},
		"no drain":               {func(r *Result) { r.Findings = []Finding{{Code: CodeNotDrained}} }, [3]float64{0, 150, 0}},
		"a slow handler":         {func(r *Result) { r.Latency.Sojourn.Min = 2 }, [3]float64{0, 0, 4300}},
		"a backlog from load":    {func(r *Result) { r.OldestAge.Unsettled.Max = 30 }, [3]float64{0, 150, 4300}},
		"a breaker's own wait":   {func(r *Result) { r.Signals.BreakerOpens = 1 }, [3]float64{700, 0, 4300}},
		"poison is parked too":   {func(r *Result) { r.Messages.Parked++ }, [3]float64{700, 150, 0}},
		"a retry delay":          {retriedOnce(0.375), [3]float64{37.5, 0, 0}},
		"a stall beside a retry": {retriedOnce(0.65), [3]float64{}},
	} {
		r := shortenedOutage()
		row.change(r)
		p := r.Production()
		if got := [3]float64{OrZero(p.OldestAge), OrZero(p.Recovery), OrZero(p.Parked)}; got != row.want {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}

func TestMeasureText_showsSmoothedStorm(t *testing.T) {
	t.Parallel()
	r, storm := &Result{RetryStorm: Storm{SizePerSecond: Number(20.8), SmoothedPerSecond: Number(2)}}, Measures()[2]
	if x, _ := storm.Value(r); x != 2 || storm.Text(r) != NumberText(2)+" returns/s" {
		t.Errorf("got the value %v and the text %q", x, storm.Text(r))
	}
}
