package describe

import (
	"testing"

	"spillway/internal/result"
)

func TestSentence_givesReasonAndParkedCount(t *testing.T) {
	t.Parallel()
	const accounted = "every one of 16,000 messages is accounted for; 2 parked"
	for want, change := range map[string]func(r *result.Result){
		"threshold a<1 does not hold; " + accounted: func(r *result.Result) {
			r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeThreshold, What: "a<1 does not hold"}}
		},
		"2 valid messages were parked (and 1 more); " + accounted: func(r *result.Result) {
			r.Findings = []result.Finding{{Severity: result.Warning, Code: "w", What: "remark"}, {Severity: result.Error, Code: result.CodeExpectation, What: "2 valid messages were parked", Fix: "check the body"}, {Severity: result.Error, Code: result.CodeThreshold, What: "b"}}
		},
		"of 16,000 messages, 3 lost; 2 parked": func(r *result.Result) {
			r.Messages.Lost, r.Findings = 3, []result.Finding{{Severity: result.Error, Code: "lost", What: "3 were found nowhere"}}
		},
		"shed is 1; of 16,000 messages, 3 lost; 2 parked": func(r *result.Result) { // expect.lost allows these
			r.Messages.Lost, r.Findings = 3, []result.Finding{{Severity: result.Error, Code: result.CodeExpectation, What: "shed is 1"}}
		},
		"5 of 16,000 messages could not be audited: a queue was not read; at least 2 parked": func(r *result.Result) {
			r.Verdict, r.Messages.NotAudited, r.Findings = result.Invalid, 5, []result.Finding{{Severity: result.Error, Code: "account", What: "a queue was not read"}}
		},
	} {
		r := sample()
		r.Verdict = result.Fail
		change(r)
		if got := Sentence(r); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSentence_namesDiagnosis(t *testing.T) {
	t.Parallel()
	const accounted = "every one of 16,000 messages is accounted for"
	queued := result.Finding{Severity: result.Error, Code: result.CodeExpectation, What: "queued_at_end is 3, expected at most 0", Check: result.CheckQueued}
	loop := result.Finding{Severity: result.Error, Code: result.CodeRequeueLoop, What: "3 messages looped", Why: "no limit", Fix: "add one"}
	for name, row := range map[string]struct {
		verdict  result.Verdict
		findings []result.Finding
		want     string
	}{
		"in place of its symptom": {result.Fail, []result.Finding{queued, loop}, "3 messages looped: no limit; " + accounted + "; 2 parked"},
		"beside another error": {
			result.Fail, []result.Finding{{Severity: result.Error, Code: result.CodeThreshold, What: "a<1 does not hold"}, queued, loop}, "3 messages looped: no limit (and 1 more); " + accounted + "; 2 parked",
		},
		"not a warning": {
			result.Fail, []result.Finding{queued, {Severity: result.Warning, Code: result.CodeAutoAck, What: "a risk", Fix: "avoid it"}}, "queued_at_end is 3, expected at most 0; " + accounted + "; 2 parked",
		},
		"not in an invalid run": {
			result.Invalid, []result.Finding{{Severity: result.Error, Code: "own-cpu", What: "too busy"}, queued, loop}, accounted + ", but timings and rates cannot be trusted: too busy (and 1 more); 2 parked",
		},
	} {
		r := sample()
		r.Verdict, r.Findings = row.verdict, row.findings
		if got := Sentence(r); got != row.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, row.want)
		}
	}
}

func TestSentence_countsValidMessagesParkedAfterFault(t *testing.T) {
	t.Parallel()
	r, valid := sample(), int64(1)
	r.Messages.ParkedValid = &valid
	if got, want := Sentence(r), "every one of 16,000 messages is accounted for; 2 parked, 1 of them valid"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestSentence_reportsOnlyCountedMessages(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Pass, Messages: result.Messages{Offered: 250, Applied: 189, QueuedAtEnd: 61, OnlyCounted: new(int64(61))}}
	if got, want := Sentence(r), "every one of 250 messages is accounted for, 61 of them only by a count; 0 parked"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// sample returns a run that has passed with a fault and two parked messages.
func sample() *result.Result {
	return &result.Result{
		Verdict:    result.Pass,
		Messages:   result.Messages{Offered: 16000, Parked: 2},
		Faults:     []result.Fault{{}},
		Thresholds: []result.ThresholdOutcome{{Expression: "latency_seconds.confirm.p99<50ms", Observed: new(0.0123), OK: true}},
	}
}
