package result

import (
	"encoding/json"
	"strings"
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

func TestParkedProblem(t *testing.T) {
	t.Parallel()
	const service = `"service": {"command": ["worker"], "queue": "work"}`
	for _, row := range []struct {
		profile, reason string
		service         *UserService
		want            string
	}{
		{`"topology": {"strategy": "delayed-retry"}, "retry": {"attempts": 20}`, "delivery-limit", nil,
			"43 reached the broker's delivery limit of 8 (topology.delivery_limit), which ends delayed-retry before retry.attempts 20; set topology.delivery_limit=20"},
		{`"workers": {"fail": {"dies": 0.1}}`, "delivery-limit", nil,
			"43 reached the broker's delivery limit of 8 (topology.delivery_limit), which stops messages that crash their handler (fail.dies)"},
		{``, "attempts-exhausted", nil, "43 used up their 10 attempts (retry.attempts); raise retry.attempts, or lengthen topology.tiers"},
		{`"topology": {"time_scale": 0.01}, "retry": {"max_age": 3}`, "age-exhausted", nil, "43 failed at an age above retry.max_age of 3.00 s (5 min 0 s in production); raise retry.max_age"},
		{`"retry": {"tokens": {"ratio": 0.1}}`, "budget-exhausted", nil,
			"43 exceeded the shared retry budget (retry.tokens.ratio 0.1); raise retry.tokens.ratio, or set retry.tokens.over=defer"},
		{`"workers": {"fail": {"permanent": 0.1}}`, "forbidden-transition", nil, "43 failed permanently (fail.permanent)"},
		{service, "other", &UserService{}, "43 were given up by the service after at most 4 attempts; raise its attempts or retry delays in service.env"},
		{service, "other", &UserService{Consumers: []ServiceConsumer{{Requeued: 900}}},
			"43 were dead-lettered by the broker, since the service only requeued them; retry after a delay, or raise the queue's delivery limit (x-delivery-limit)"},
	} {
		r := shortenedOutage()
		r.Profile, r.Service = json.RawMessage("{"+row.profile+"}"), row.service
		r.Messages.ParkedByReason, r.Messages.RetriesPerMessage = map[string]int64{row.reason: 43}, map[string]int64{"3": 43}
		if got := r.ParkedProblem().Text(); got != row.want {
			t.Errorf("got  %s\nwant %s", got, row.want)
		}
		why := r.ParkedProblem().Why
		if got := r.Answer().Parked; !strings.HasPrefix(got, why) {
			t.Errorf("without a problem, the answer lacks the cause: %q", got)
		}
		r.Verdict, r.Findings = Fail, []Finding{{Severity: Error, Code: CodeThreshold}}
		r.Thresholds = []ThresholdOutcome{{Expression: "messages.parked==0", Observed: Number(43)}}
		if got := r.Problems()[0].Text(); got != row.want {
			t.Errorf("a missed threshold has %q", got)
		}
		for _, f := range []Finding{r.Findings[0], {Severity: Error, Code: CodeExpectation, Check: "expect.parked"}} {
			r.Findings = []Finding{f}
			if a := r.Answer(); strings.Count(a.Problems[0].Why+a.Parked, why) != 1 {
				t.Errorf("%s: want the cause once, got %+v", f.Code, a)
			}
		}
		if r.Messages.ParkedValid = new(int64(0)); r.ParkedProblem() != (Problem{}) {
			t.Errorf("poison has the problem %+v", r.ParkedProblem())
		}
	}
}

func TestParkedProblem_explainsWhatARedriveMoved(t *testing.T) {
	t.Parallel()
	r := shortenedOutage()
	r.Profile = json.RawMessage(`{}`)
	r.Messages.ParkedByReason = map[string]int64{"forbidden-transition": 91}
	r.Redrive = &Redrive{Parked: 48, Moved: 48, Back: 43}
	if got, want := r.ParkedProblem().Why, "48 failed permanently; the redrive took 5 of them out of parking"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
