package result

import (
	"strings"
	"testing"
)

func TestAdvice_namesOtherProcessesOnBusyHost(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Findings = Invalid, []Finding{{Severity: Error, Code: "publisher-slow", What: "messages were late"}}
	for share, want := range map[float64]string{0.74: "stop the other programs, and rerun; to accept noisy timings, add --busy-machine", 0.1: "rerun when the machine is less busy"} {
		r.Process.OthersShareOfMachine = &share
		if got := r.NoiseFix(); !strings.HasPrefix(got, want) {
			t.Errorf("with %v: %q, want %q", share, got, want)
		}
	}
}

func TestSentence_givesReasonAndParkedCount(t *testing.T) {
	t.Parallel()
	const accounted = "every one of 16,000 messages is accounted for; 2 parked"
	for want, change := range map[string]func(r *Result){
		"threshold a<1 does not hold; " + accounted: func(r *Result) {
			r.Findings = []Finding{{Severity: Error, Code: CodeThreshold, What: "a<1 does not hold"}}
		},
		"2 valid messages were parked (and 1 more); " + accounted: func(r *Result) {
			r.Findings = []Finding{{Severity: Warning, Code: "w", What: "remark"}, {Severity: Error, Code: CodeExpectation, What: "2 valid messages were parked", Fix: "check the body"}, {Severity: Error, Code: CodeThreshold, What: "b"}}
		},
		"of 16,000 messages, 3 lost; 2 parked": func(r *Result) {
			r.Messages.Lost, r.Findings = 3, []Finding{{Severity: Error, Code: "lost", What: "3 were found nowhere"}}
		},
		"shed is 1; of 16,000 messages, 3 lost; 2 parked": func(r *Result) { // expect.lost allows these
			r.Messages.Lost, r.Findings = 3, []Finding{{Severity: Error, Code: CodeExpectation, What: "shed is 1"}}
		},
		"5 of 16,000 messages could not be audited: a queue was not read; at least 2 parked": func(r *Result) {
			r.Verdict, r.Messages.NotAudited, r.Findings = Invalid, 5, []Finding{{Severity: Error, Code: "account", What: "a queue was not read"}}
		},
	} {
		r := sample()
		r.Verdict = Fail
		change(r)
		if got := r.Sentence(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
