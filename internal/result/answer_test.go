package result

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"spillway/internal/profile"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// calmService is a passed run of a user's service without faults.
func calmService() *Result {
	r := sample()
	r.Run.Name, r.Dir, r.Files = "shop", "results/shop", []string{FileReport}
	r.Profile = json.RawMessage(`{"name": "shop", "service": {"command": ["./shop"], "queue": "orders"}}`)
	r.Service = &UserService{Consumers: []ServiceConsumer{{Queue: "audit", Prefetch: 9}, {Queue: "orders", Prefetch: 1}}}
	r.Faults, r.Findings, r.Thresholds, r.Effect = nil, nil, nil, nil
	r.Messages = Messages{Offered: 16000, Confirmed: 16000, Applied: 16000}
	r.RetryStorm = Storm{Amplification: Number(1), SizePerSecond: Number(0)}
	r.Stages = &Stages{Total: Number(4.2), Ready: Number(4), Unseen: Number(0.2)}
	r.Bottleneck = &Bottleneck{Name: BottleneckNone}
	return r
}

func TestAnswer_golden(t *testing.T) {
	t.Parallel()
	overloaded, failed, noisy, faulted := calmService(), calmService(), calmService(), sample()

	overloaded.Findings = []Finding{{Severity: Warning, Code: CodeFellBehind, What: "400 msg/s were offered"}}
	overloaded.Rates.Applied, overloaded.Inbox.AppliedPerSecond, overloaded.Drain = Number(300), Number(300), &Drain{Completed: true}
	overloaded.Bottleneck = &Bottleneck{Name: BottleneckPrefetch, Evidence: "The service's prefetch is 1.", Advice: "Try a prefetch of 2."}

	failed.Verdict, failed.Messages.Applied, failed.Messages.Lost, failed.NotMeasured = Fail, 15993, 7, []string{"messages.duplicate_effects"}
	failed.Checks = Checks{{Name: CheckEffects, Status: CheckUnknown, Evidence: "set service.done.effects"}, {Name: CheckDuplicates, Status: CheckUnknown, Evidence: "set service.done.effects"}}
	failed.Findings = []Finding{
		{Severity: Error, Code: "lost", What: "confirmed messages were found nowhere: lost: 7, allowed 0", Detail: "x-seq [19 39]; run `spillway explain`"},
		{Severity: Error, Code: CodeAckedWithoutEffect, What: "7 messages were acked and lost from orders", Why: "the service acks before its commit", Fix: "ack after the commit"},
	}

	noisy.Verdict, noisy.Findings = Invalid, []Finding{{Severity: Error, Code: "stolen-cpu", What: "the hypervisor took 10.6 % of the CPU time (limit 10 %)"}}

	faulted.Bottleneck = &Bottleneck{Name: BottleneckUnclear, Faults: []string{"postgres.stop"}, Evidence: "The waits follow from the injected postgres.stop."}
	faulted.Findings = []Finding{{Severity: Warning, Code: "threads-waited", What: "threads waited 9 ms for a CPU", Fix: "stop other work"}, {Severity: Warning, Code: "stand-in", What: "ElasticMQ stood in for SQS"}}

	var all []string
	for _, r := range []*Result{calmService(), overloaded, failed, noisy, faulted, {}} {
		all = append(all, r.Answer().Text(80))
	}
	golden.Equal(t, "answers.txt", strings.Join(append(all, failed.Answer().Text(36)), "\n"))
}

func TestAnswer_perMessageHasWhatWasMeasured(t *testing.T) {
	t.Parallel()
	r := calmService()
	r.Messages.Offered, r.RetryStorm.Amplification, r.Work = 250, new(1.001), &Work{StatementsPerMessage: new(4.0)}
	r.Service.CPUSecondsPerMessage, r.Service.MemoryPeakBytes = new(0.0004), new(18.0*(1<<20))
	for growth, want := range map[float64]string{
		1 << 10: "1 delivery, 4 statements, 400 µs CPU; peak memory 18 MiB",
		1 << 16: "1 delivery, 4 statements, 400 µs CPU; peak memory 18 MiB, growing by 64 KiB per message",
	} {
		if r.Service.MemoryGrowthBytesPerMessage = &growth; r.perMessageText() != want {
			t.Errorf("got %q, want %q", r.perMessageText(), want)
		}
	}
	r.Service, r.Work, r.RetryStorm.Amplification = &UserService{}, nil, new(1.62)
	if got := r.perMessageText(); got != "1.62 deliveries" {
		t.Errorf("without other figures: %q", got)
	}
}

func TestThreshold_takesSizeForBytes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]float64{"service.memory_peak_bytes<200MiB": 200 << 20, "service.memory_growth_bytes_per_message<100kB": 1e5} {
		if got := must.Get(profile.ParseThreshold(text))(t); got.Value != want {
			t.Errorf("%s has the limit %v, want %v", text, got.Value, want)
		}
	}
	if _, err := profile.ParseThreshold("messages.parked<1kB"); err == nil {
		t.Error("a count accepts a size")
	}
}

func TestAnswer_saysKeptUpOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*Result)
		want   string
	}{
		"all was finished in time":       {func(*Result) {}, "400 msg/s; kept up"},
		"a queue built up for a while":   {func(r *Result) { r.Bottleneck.Name = BottleneckUnclear }, "400 msg/s; kept up on average"},
		"too little to warn of, for 40s": {func(r *Result) { r.Rates.Applied, r.Inbox.AppliedPerSecond = Number(370), Number(370) }, "370 msg/s; finished 93 % of the offered rate"},
		"completions were not seen":      {func(r *Result) { r.Rates.Applied, r.Inbox.AppliedPerSecond = nil, nil }, NotMeasured},
		"the load waits for the system":  {func(r *Result) { r.Profile = json.RawMessage(`{"load": {"mode": "closed"}}`) }, "400 msg/s"},
	} {
		r := calmService()
		tt.change(r)
		if got := r.Answer().Text(100); !strings.Contains(got, "  Throughput   "+tt.want+"\n") {
			t.Errorf("%s: want the throughput %q in\n%s", name, tt.want, got)
		}
	}
}

func TestAnswer_fitsScreenWhateverTheRun(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	text := func() string {
		return strings.Repeat("wörd\x1b ", random.IntN(60)) + strings.Repeat("x", 1+random.IntN(2)*random.IntN(300))
	}
	for range 100 {
		r := sample()
		r.Run.Name, r.Dir, r.Files, r.Verdict = text(), "results/20261201t101500-1a2b", []string{FileReport}, []Verdict{Pass, Fail, Invalid}[random.IntN(3)]
		r.Bottleneck, r.Backlog = &Bottleneck{Name: BottleneckPool, Evidence: text(), Advice: text()}, &Backlog{Messages: 1e6}
		for range random.IntN(12) {
			code := []string{"stolen-cpu", CodeAutoAck, CodeFellBehind, "other"}[random.IntN(4)]
			r.Findings = append(r.Findings, Finding{Severity: []Severity{Error, Warning}[random.IntN(2)], Code: code, What: text(), Why: text(), Fix: text()})
			r.Checks, r.Faults = append(r.Checks, Check{Name: text(), Status: CheckUnknown, Evidence: text()}), append(r.Faults, r.Faults[0])
		}
		s := r.Answer()
		s.Links = append(s.Links, Field{Label: "Next", Text: "spillway explain " + r.Dir})
		for _, columns := range []int{80, 100, 40} {
			got := s.Text(columns)
			body, _, _ := strings.Cut(got, "\nDetails ")
			if columns >= 80 && strings.Count(got, "\n") > ScreenLines || strings.Contains(got, "\x1b") || !strings.Contains(got, " lost, ") && columns == 100 {
				t.Fatalf("at %d columns, the answer has %d lines, an escape character, or no account:\n%s", columns, strings.Count(got, "\n"), got)
			}
			for line := range strings.SplitSeq(body, "\n") {
				if utf8.RuneCountInString(line) > columns {
					t.Fatalf("wider than %d columns: %q", columns, line)
				}
			}
		}
	}
}

func TestScreen_pipeKeepsHeadlineOnOneLine(t *testing.T) {
	t.Parallel()
	headline := strings.Repeat("word ", 30) + "; loss not checked"
	if got := (Screen{Verdict: "PASS", Headline: headline}).Text(0); got != "PASS  "+headline+"\n" {
		t.Errorf("got %q", got)
	}
}

func TestWrap_keepsUnitWithNumber(t *testing.T) {
	t.Parallel()
	if got, want := Wrap("busy for 12 % of 3 sessions", 11, 0), []string{"busy for", "12 % of 3", "sessions"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := Wrap("end to end *", 10, 0), []string{"end to", "end *"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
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
		{What: "threshold latency_seconds.confirm.p99<50ms was missed: 12.3 ms"},
	}
	if got := r.Problems(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	r.Run.ExitCode = ExitBroken
	if got, want := r.FirstError(), "7 messages were lost: auto-ack; ack by hand"; got != want {
		t.Errorf("the first error is %q, want %q", got, want)
	}
}
