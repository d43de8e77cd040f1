package validate_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// evidence is what became of the messages of a run.
type evidence struct {
	latencies     []float64 // of the handled ones
	others        []validate.UnhandledMessage
	isInterrupted bool
}

func evidenceOf(handled int, latency float64, others int, m validate.UnhandledMessage) evidence {
	return evidence{latencies: slices.Repeat([]float64{latency}, handled), others: slices.Repeat([]validate.UnhandledMessage{m}, others)}
}

// judge returns the result of the run.
func (e evidence) judge(p *profile.Profile) *result.Result {
	sorted := slices.Sorted(slices.Values(e.latencies))
	n := float64(len(sorted))
	quantile := func(_ string, q float64) float64 { return sorted[max(1, int(math.Round(q*n)))-1] }

	res := &result.Result{Observed: result.SeeAll, OldestAge: result.OldestAges{Unsettled: &result.Age{}}}
	res.Messages.Applied = int64(n)
	if n > 0 {
		l := &result.Latency{Count: int64(n), P50: quantile("", 0.5), P90: quantile("", 0.9), P99: quantile("", 0.99), Max: quantile("", 1)}
		for _, latency := range sorted {
			l.Mean += latency / n
		}
		res.Latency.Sojourn = l
		res.OldestAge.Unsettled.Max = l.Max
	}

	unhandled := validate.Unhandled{Messages: slices.Values(e.others), Quantile: quantile}
	unhandled.Count(res, p)
	f := validate.Findings{CutShort: e.isInterrupted}
	if e.isInterrupted {
		f.Warn(result.CodeInterrupted, "the run was interrupted")
	}
	f.Check(res, p)
	f.Decide(res, e.isInterrupted)
	return res
}

func TestUnhandled_countsEveryValidMessage(t *testing.T) {
	t.Parallel()
	type message = validate.UnhandledMessage
	parked := message{Fate: account.FateParked}
	queued := func(age float64) message { return message{Fate: account.FateQueued, Age: age} }
	const never = "missed: beyond any limit"
	for name, row := range map[string]struct {
		count      int
		message    message
		thresholds []string
		expect     profile.Expect
		want       string // of the first threshold
	}{
		"parked":                  {20, parked, []string{"p99<1s"}, profile.Expect{}, never},
		"shed":                    {20, message{Fate: account.FateShed}, []string{"p99<1s"}, profile.Expect{}, never},
		"lost":                    {20, message{Fate: account.FateLost}, []string{"p99<1s"}, profile.Expect{}, never},
		"too few to reach it":     {1, parked, []string{"p99<1s"}, profile.Expect{}, "met: 250 ms"},
		"one reaches the age":     {1, parked, []string{"age<1s"}, profile.Expect{}, never},
		"a lower limit":           {20, parked, []string{"p99>1s"}, profile.Expect{}, "missed: 250 ms"},
		"invalid":                 {20, message{Fate: account.FateParked, IsInvalid: true}, []string{"age<1s"}, profile.Expect{}, "met: 250 ms"},
		"in the warm-up":          {20, message{Fate: account.FateParked, IsWarmup: true}, []string{"p99<1s"}, profile.Expect{}, "met: 250 ms"},
		"unfinished and old":      {20, queued(45), []string{"p99<1s"}, profile.Expect{}, "missed: more than 45.0 s"},
		"unfinished and young":    {20, queued(0.5), []string{"p99<1s"}, profile.Expect{}, "undecided: more than 500 ms"},
		"unfinished, for the p50": {20, queued(0.5), []string{"p50<1s"}, profile.Expect{}, "met: 250 ms"},
		"unfinished, for the age": {1, queued(0.5), []string{"age<1s"}, profile.Expect{}, "undecided: more than 500 ms"},
		"expected":                {20, parked, []string{"age<1s"}, profile.Expect{Parked: new(int64(20))}, "met: 250 ms, without 20 messages that the profile allows"},
		"limited":                 {20, parked, []string{"age<1s", "parked<=20"}, profile.Expect{}, "met: 250 ms, without 20 messages that the profile allows"},
		"beyond their limit":      {20, parked, []string{"age<1s", "parked<20"}, profile.Expect{}, never + ", without 19 messages that the profile allows"},
		"a lower limit on them":   {20, parked, []string{"age<1s", "parked>0"}, profile.Expect{}, never},
	} {
		res := evidenceOf(200, 0.25, row.count, row.message).judge(&profile.Profile{Thresholds: row.thresholds, Expect: row.expect})
		if o := res.Thresholds[0]; o.Status()+": "+o.Text()+describe.LeftOutSuffix(res) != row.want {
			t.Errorf("%s: %s: %s%s, want %s", name, o.Status(), o.Text(), describe.LeftOutSuffix(res), row.want)
		}
	}
}

// worsened returns the evidence in which each message that took longer than a cutoff has another fate.
func (e evidence) worsened(cutoff float64, m validate.UnhandledMessage) evidence {
	worse := evidence{others: slices.Clone(e.others)}
	for _, latency := range e.latencies {
		if latency <= cutoff {
			worse.latencies = append(worse.latencies, latency)
		} else {
			worse.others = append(worse.others, m)
		}
	}
	return worse
}

func drawEvidence(random *rand.Rand) (e evidence) {
	slowShare := random.Float64() * random.Float64()
	for range 1 + random.IntN(300) {
		latency := random.ExpFloat64() / 10
		if random.Float64() < slowShare {
			latency += 5 * random.Float64()
		}
		e.latencies = append(e.latencies, latency)
	}
	for range random.IntN(3) {
		e.others = append(e.others, validate.UnhandledMessage{Fate: account.FateQueued, Age: 3 * random.Float64()})
	}
	return e
}

func TestUnhandled_worseIsNeverBetter(t *testing.T) {
	t.Parallel()
	measures := []string{"p50", "p90", "p99", "age", "latency_seconds.sojourn.max", "latency_seconds.sojourn.mean"}
	misses := 0
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := &profile.Profile{Thresholds: []string{fmt.Sprintf("%s<%.3fs", measures[random.IntN(len(measures))], 0.05+3*random.Float64())}}
		e := drawEvidence(random)
		if !e.judge(p).Thresholds[0].IsMissed() {
			continue
		}
		misses++

		cutoff := 3 * random.Float64()
		slowest := math.Nextafter(slices.Max(e.latencies), 0)
		interrupted := evidence{latencies: e.worsened(cutoff, validate.UnhandledMessage{}).latencies, isInterrupted: true}
		for defect, worse := range map[string]evidence{
			"fewer attempts":  e.worsened(cutoff, validate.UnhandledMessage{Fate: account.FateParked}),
			"a shorter drain": e.worsened(cutoff, validate.UnhandledMessage{Fate: account.FateQueued, Age: cutoff}),
			"shedding":        e.worsened(cutoff, validate.UnhandledMessage{Fate: account.FateShed}),
			"a lost message":  e.worsened(slowest, validate.UnhandledMessage{Fate: account.FateLost}),
			"a stuck message": e.worsened(slowest, validate.UnhandledMessage{Fate: account.FateUnknown}),
			"an interruption": interrupted,
		} {
			if res := worse.judge(p); res.Run.ExitCode == result.ExitPass {
				t.Errorf("seed %d: %s turns the missed %s into a pass, with %s", seed, defect, p.Thresholds[0], res.Thresholds[0].Text())
			}
		}
	}
	if misses < 100 {
		t.Errorf("only %d of the drawn runs miss their limit", misses)
	}
}

// A run that could not be audited has as many such messages as it offered.
func TestUnhandled_takesNoMemoryForEachMessage(t *testing.T) { //nolint:paralleltest // it counts the allocations of the whole process
	const n = 1_000_000
	unhandled := validate.Unhandled{
		Messages: func(yield func(validate.UnhandledMessage) bool) {
			for i := 0; i < n && yield(validate.UnhandledMessage{Fate: account.FateUnknown}); i++ {
				continue
			}
		},
		Quantile: func(_ string, q float64) float64 { return q },
	}
	res := &result.Result{Observed: result.SeeAll}
	res.Latency.Sojourn = &result.Latency{Count: n}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	unhandled.Count(res, &profile.Profile{})
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; taken > n || res.Unhandled.Unfinished != n {
		t.Errorf("%d bytes for %d unfinished messages, want less than a byte for each of %d", taken, res.Unhandled.Unfinished, n)
	}
	for key, want := range map[string]string{"p50": "at most 1.00 s", "p99": "over 980 ms"} {
		if got := res.Unhandled.Latency[key].Text(); got != want {
			t.Errorf("%s is %s, want %s", key, got, want)
		}
	}
}
