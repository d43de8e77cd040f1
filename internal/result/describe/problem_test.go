package describe

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestProblems(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Messages.DuplicateEffects, r.Messages.Lost, r.Thresholds[0].OK = result.Fail, 1, 7, false
	r.Findings = []result.Finding{
		{Severity: result.Error, Code: "lost", What: "lost: 7, allowed 0", Detail: "x-seq [1]"}, {Severity: result.Error, Code: "duplicate-effects", What: "duplicates: 1, allowed 0", Detail: "x-seq [2]"},
		{Severity: result.Error, Code: "order-violations", What: "3 events were out of sequence", Detail: "x-seq [3]"}, {Severity: result.Error, Code: "threads-waited", What: "threads waited", Fix: "stop it"},
		{Severity: result.Error, Code: "gc-pauses", What: "pauses"}, {Severity: result.Error, Code: "out-of-time", What: "--max-time expired", Fix: "raise it"}, {Severity: result.Error, Code: result.CodeThreshold, What: "it does not hold"},
		{Severity: result.Error, Code: result.CodeAutoAck, What: "7 messages were lost", Why: "auto-ack", Fix: "ack by hand"}, {Severity: result.Warning, Code: result.CodeNotIdempotent, What: "allowed", Why: "yes", Fix: "nothing"},
	}
	want := []result.Problem{
		{What: "7 messages were lost", Why: "auto-ack", Fix: "ack by hand"},
		{What: "1 message was applied twice", Fix: "record the message id under a unique key in the transaction of the effect"},
		{What: "3 events were out of sequence"},
		{What: "timings and rates cannot be trusted", Why: "threads waited (and 1 more)"},
		{What: "--max-time expired", Fix: "raise it"},
		{What: "threshold confirm.p99<50ms was missed: 12.3 ms"},
	}
	if got := Problems(r); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	r.Run.ExitCode = result.ExitBroken
	if got, want := FirstError(r), "7 messages were lost: auto-ack; ack by hand"; got != want {
		t.Errorf("the first error is %q, want %q", got, want)
	}
}

func TestProblems_duplicatesAfterAPurgeBlameTheRetention(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Fail, Messages: result.Messages{DuplicateEffects: 2}, Findings: []result.Finding{
		{Severity: result.Error, Code: result.CodeDuplicateEffects}, {Severity: result.Info, Code: result.CodeForgotten, What: "the inbox had purged 9 claims"},
	}}
	want := []result.Problem{{What: "2 messages were applied twice", Why: "the inbox had purged 9 claims", Fix: "raise inbox.retention.keep above the age of the latest duplicate"}}
	if got := Problems(r); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnswer_startsWithAServerThatDied(t *testing.T) {
	t.Parallel()
	const died = "postgres exited unexpectedly"
	r := &result.Result{Verdict: result.Fail, Run: result.Run{ExitCode: result.ExitBroken}, Messages: result.Messages{Offered: 9, Lost: 1}, Findings: []result.Finding{
		{Severity: result.Error, Code: result.CodeLost, What: "lost: 1"},
		{Severity: result.Error, Code: result.CodeServerDied, What: died},
		{Severity: result.Error, Code: result.CodeAutoAck, What: "the workers ack early"},
	}}
	for _, text := range []string{Problems(r)[0].What, FirstError(r), Sentence(r)} {
		if !strings.HasPrefix(text, died) {
			t.Errorf("%q does not start with the server", text)
		}
	}
}

func TestAdvice_namesOtherProcessesOnBusyHost(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Findings = result.Invalid, []result.Finding{{Severity: result.Error, Code: "publisher-slow", What: "messages were late"}}
	for share, want := range map[float64]string{0.74: "stop the other programs, and rerun; to accept noisy timings, add --busy-machine", 0.1: "rerun when the machine is less busy"} {
		r.Process.OthersShareOfMachine = &share
		if got := noiseFix(r); !strings.HasPrefix(got, want) {
			t.Errorf("with %v: %q, want %q", share, got, want)
		}
	}
}
