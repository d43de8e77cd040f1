package describe

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestParkedProblem(t *testing.T) {
	t.Parallel()
	const service = `"service": {"command": ["worker"], "queue": "work"}`
	for _, row := range []struct {
		profile, reason string
		service         *result.UserService
		want            string
	}{
		{`"topology": {"strategy": "delayed-retry"}, "retry": {"attempts": 20}`, "delivery-limit", nil,
			"43 reached the broker's delivery limit of 8 (topology.delivery_limit), which ends delayed-retry before retry.attempts 20; set topology.delivery_limit=20"},
		{`"workers": {"fail": {"dies": 0.1}}`, "delivery-limit", nil,
			"43 reached the broker's delivery limit of 8 (topology.delivery_limit), which stops messages that crash their handler (fail.dies)"},
		{``, "attempts-exhausted", nil, "43 used up their 10 attempts (retry.attempts); raise retry.attempts, or lengthen topology.tiers"},
		{`"topology": {"time_scale": 0.01}, "retry": {"max_age": 3}`, "age-exhausted", nil, "43 failed at an age above retry.max_age of 3.00 s (5 min 0 s in production); raise retry.max_age"},
		{`"retry": {"tokens": {"ratio": 0.1}}`, "budget-exhausted", nil,
			"43 exceeded their worker's retry budget (retry.tokens.ratio 0.1); raise retry.tokens.ratio, or set retry.tokens.over=defer"},
		{`"workers": {"fail": {"permanent": 0.1}}`, "forbidden-transition", nil, "43 failed permanently (fail.permanent)"},
		{service, "other", &result.UserService{}, "43 were given up by the service after at most 4 attempts; raise its attempts or retry delays in service.env"},
		{service, "other", &result.UserService{Consumers: []result.ServiceConsumer{{Requeued: 900}}},
			"43 were dead-lettered by the broker, since the service only requeued them; retry after a delay, or raise the queue's delivery limit (x-delivery-limit)"},
	} {
		r := parkingOutage()
		r.Profile, r.Service = json.RawMessage("{"+row.profile+"}"), row.service
		r.Messages.ParkedByReason, r.Messages.RetriesPerMessage = map[string]int64{row.reason: 43}, map[string]int64{"3": 43}
		if got := ParkedProblem(r).Text(); got != row.want {
			t.Errorf("got  %s\nwant %s", got, row.want)
		}
		why := ParkedProblem(r).Why
		if got := Parked(r); !strings.HasPrefix(got, why) {
			t.Errorf("without a problem, the answer lacks the cause: %q", got)
		}
		r.Verdict, r.Findings = result.Fail, []result.Finding{{Severity: result.Error, Code: result.CodeThreshold}}
		r.Thresholds = []result.ThresholdOutcome{{Expression: "messages.parked==0", Observed: result.Number(43)}}
		if got := Problems(r)[0].Text(); got != row.want {
			t.Errorf("a missed threshold has %q", got)
		}
		for _, f := range []result.Finding{r.Findings[0], {Severity: result.Error, Code: result.CodeExpectation, Check: "expect.parked"}} {
			r.Findings = []result.Finding{f}
			if got := Problems(r)[0].Why + Parked(r); strings.Count(got, why) != 1 {
				t.Errorf("%s: want the cause once, got %q", f.Code, got)
			}
		}
		if r.Messages.ParkedValid = new(int64(0)); ParkedProblem(r) != (result.Problem{}) {
			t.Errorf("poison has the problem %+v", ParkedProblem(r))
		}
	}
}

func TestParkedProblem_explainsWhatARedriveMoved(t *testing.T) {
	t.Parallel()
	r := parkingOutage()
	r.Profile = json.RawMessage(`{}`)
	r.Messages.ParkedByReason = map[string]int64{"forbidden-transition": 91}
	r.Redrive = &result.Redrive{Parked: 48, Moved: 48, Back: 43}
	if got, want := ParkedProblem(r).Why, "48 failed permanently; the redrive took 5 of them out of parking"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestExtrapolatedText(t *testing.T) {
	t.Parallel()
	for count, want := range map[int64]string{4: "33 to 300", 177: "5,046 to 6,820", 180: "about 6,000"} {
		if got := extrapolatedText(float64(count)/0.03, count); got != want {
			t.Errorf("%d at a scale of 0.03: %q, want %q", count, got, want)
		}
	}
}

// parkingOutage returns a run at scale 0.01 with an outage of 6 s that parked 43 messages.
func parkingOutage() *result.Result {
	r := &result.Result{Profile: json.RawMessage(`{"topology": {"time_scale": 0.01}}`), Observed: result.SeeAll}
	r.RetryStorm = result.Storm{Outcome: result.StormRecovered, RecoverySeconds: result.Number(1.5)}
	r.Faults = []result.Fault{{StartSeconds: 1, EndSeconds: 7, Storm: &r.RetryStorm}}
	r.Latency.Sojourn, r.OldestAge.Unsettled = &result.Latency{Min: 0.04}, &result.Age{Max: 7}
	r.Messages.Parked, r.Messages.ParkedValid = 43, new(int64(43))
	return r
}
