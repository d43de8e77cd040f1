package result

import (
	"reflect"
	"slices"
	"testing"
)

func TestSentence_namesDiagnosis(t *testing.T) {
	t.Parallel()
	const accounted = "every one of 16,000 messages is accounted for"
	queued := Finding{Severity: Error, Code: CodeExpectation, What: "queued_at_end is 3, expected at most 0", Check: CheckQueued}
	loop := Finding{Severity: Error, Code: CodeRequeueLoop, What: "3 messages looped", Why: "no limit", Fix: "add one"}
	for name, row := range map[string]struct {
		verdict  Verdict
		findings []Finding
		want     string
	}{
		"in place of its symptom": {Fail, []Finding{queued, loop}, "3 messages looped: no limit; " + accounted + "; 2 parked"},
		"beside another error": {
			Fail, []Finding{{Severity: Error, Code: CodeThreshold, What: "a<1 does not hold"}, queued, loop}, "3 messages looped: no limit (and 1 more); " + accounted + "; 2 parked",
		},
		"not a warning": {
			Fail, []Finding{queued, {Severity: Warning, Code: CodeAutoAck, What: "a risk", Fix: "avoid it"}}, "queued_at_end is 3, expected at most 0; " + accounted + "; 2 parked",
		},
		"not in an invalid run": {
			Invalid, []Finding{{Severity: Error, Code: "own-cpu", What: "too busy"}, queued, loop}, accounted + ", but timings and rates cannot be trusted: too busy (and 1 more); 2 parked",
		},
	} {
		r := sample()
		r.Verdict, r.Findings = row.verdict, row.findings
		if got := r.Sentence(); got != row.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, row.want)
		}
	}
}

func TestSentence_countsValidMessagesParkedAfterFault(t *testing.T) {
	t.Parallel()
	r, valid := sample(), int64(1)
	r.Messages.ParkedValid = &valid
	if got, want := r.Sentence(), "every one of 16,000 messages is accounted for; 2 parked, 1 of them valid"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDiagnoses(t *testing.T) {
	t.Parallel()
	loop := Finding{Severity: Error, Code: CodeRequeueLoop, What: "3 looped", Why: "no limit", Fix: "add one; or two"}
	r := &Result{Findings: []Finding{{Severity: Error, Code: "lost", What: "3"}, loop, {Severity: Warning, Code: "not-drained", What: "a backlog"}}}
	if got := r.Diagnoses(); !slices.Equal(got, []Finding{loop}) {
		t.Errorf("got %v, want %v", got, loop)
	}
	if loop.Headline() != "3 looped: no limit" || loop.Remedy() != "add one; or two" {
		t.Errorf("headline %q, remedy %q", loop.Headline(), loop.Remedy())
	}
}

func TestProblems(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Messages.DuplicateEffects, r.Messages.Lost, r.Thresholds[0].OK = Fail, 1, 7, false
	r.Findings = []Finding{
		{Severity: Error, Code: "lost", What: "lost: 7, allowed 0", Detail: "x-seq [1]"}, {Severity: Error, Code: "duplicate-effects", What: "duplicates: 1, allowed 0", Detail: "x-seq [2]"},
		{Severity: Error, Code: "order-violations", What: "3 events were out of sequence", Detail: "x-seq [3]"}, {Severity: Error, Code: "threads-waited", What: "threads waited", Fix: "stop it"},
		{Severity: Error, Code: "gc-pauses", What: "pauses"}, {Severity: Error, Code: "out-of-time", What: "--max-time expired", Fix: "raise it"}, {Severity: Error, Code: CodeThreshold, What: "it does not hold"},
		{Severity: Error, Code: CodeAutoAck, What: "7 messages were lost", Why: "auto-ack", Fix: "ack by hand"}, {Severity: Warning, Code: CodeNotIdempotent, What: "allowed", Why: "yes", Fix: "nothing"},
	}
	want := []Problem{
		{"7 messages were lost", "auto-ack", "ack by hand"},
		{"1 message was applied twice", "", "record the message id under a unique key in the transaction of the effect"},
		{What: "3 events were out of sequence"},
		{"timings and rates cannot be trusted", "threads waited (and 1 more)", ""},
		{"--max-time expired", "", "raise it"},
		{What: "threshold confirm.p99<50ms was missed: 12.3 ms"},
	}
	if got := r.Problems(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	r.Run.ExitCode = ExitBroken
	if got, want := r.FirstError(), "7 messages were lost: auto-ack; ack by hand"; got != want {
		t.Errorf("the first error is %q, want %q", got, want)
	}
}

func TestProblems_duplicatesAfterAPurgeBlameTheRetention(t *testing.T) {
	t.Parallel()
	r := &Result{Verdict: Fail, Messages: Messages{DuplicateEffects: 2}, Findings: []Finding{
		{Severity: Error, Code: CodeDuplicateEffects}, {Severity: Info, Code: CodeForgotten, What: "the inbox had purged 9 claims"},
	}}
	want := []Problem{{"2 messages were applied twice", "the inbox had purged 9 claims", "raise inbox.retention.keep above the age of the latest duplicate"}}
	if got := r.Problems(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
