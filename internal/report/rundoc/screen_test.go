package rundoc

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
)

func screenOf(t *testing.T, r *result.Result, columns int) string {
	t.Helper()
	terminal := document.Terminal{Columns: columns}
	if r.Dir != "" {
		terminal.Page = r.Dir + "/" + result.FileReport
	}
	return terminal.Screen(documenttest.Checked(t, Document(&Run{Result: r})))
}

// calmService is a passed run of a user's service without faults.
func calmService(t *testing.T) *result.Result {
	t.Helper()
	r := sample(t)
	r.Run.Name, r.Dir, r.Files = "shop", "results/shop", []string{result.FileReport}
	r.Profile = json.RawMessage(`{"name": "shop", "service": {"command": ["./shop"], "queue": "orders"}}`)
	r.Service = &result.UserService{Consumers: []result.ServiceConsumer{{Queue: "audit", Prefetch: 9}, {Queue: "orders", Prefetch: 1}}}
	r.Faults, r.Findings, r.Thresholds, r.Effect = nil, nil, nil, nil
	r.Messages = result.Messages{Offered: 16000, Confirmed: 16000, Applied: 16000}
	r.RetryStorm = result.Storm{Amplification: result.Number(1), SizePerSecond: result.Number(0)}
	r.Stages = &result.Stages{Total: result.Number(4.2), Ready: result.Number(4), Unseen: result.Number(0.2)}
	r.Bottleneck = &result.Bottleneck{Name: result.BottleneckNone}
	r.Signals.BlockedSeconds = result.Number(0)
	return r
}

func TestAnswer_golden(t *testing.T) {
	t.Parallel()
	overloaded, failed, noisy, faulted := calmService(t), calmService(t), calmService(t), sample(t)

	overloaded.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeFellBehind, What: "400 msg/s were offered"}}
	overloaded.Rates.Applied, overloaded.Inbox.AppliedPerSecond, overloaded.Drain = result.Number(300), result.Number(300), &result.Drain{Completed: true}
	overloaded.Bottleneck = &result.Bottleneck{Name: result.BottleneckPrefetch, Evidence: "The service's prefetch is 1.", Advice: "Try a prefetch of 2."}

	failed.Verdict, failed.Messages.Applied, failed.Messages.Lost, failed.NotMeasured = result.Fail, 15993, 7, []string{"messages.duplicate_effects"}
	failed.Checks = result.Checks{{Name: result.CheckEffects, Status: result.CheckUnknown, Evidence: "set service.done.effects"}, {Name: result.CheckDuplicates, Status: result.CheckUnknown, Evidence: "set service.done.effects"}}
	failed.Findings = []result.Finding{
		{Severity: result.Error, Code: "lost", What: "confirmed messages were found nowhere: lost: 7, allowed 0", Detail: "x-seq [19 39]; run `spillway explain`"},
		{Severity: result.Error, Code: result.CodeAckedWithoutEffect, What: "7 messages were acked and lost from orders", Why: "the service acks before its commit", Fix: "ack after the commit"},
	}

	noisy.Verdict, noisy.Findings = result.Invalid, []result.Finding{{Severity: result.Error, Code: "stolen-cpu", What: "the hypervisor took 10.6 % of the CPU time (limit 10 %)"}}

	faulted.Bottleneck = &result.Bottleneck{Name: result.BottleneckUnclear, Faults: []string{"postgres.stop"}, Evidence: "The waits follow from the injected postgres.stop."}
	faulted.Findings = []result.Finding{{Severity: result.Warning, Code: "threads-waited", What: "threads waited 9 ms for a CPU", Fix: "stop other work"}, {Severity: result.Warning, Code: "stand-in", What: "ElasticMQ stood in for SQS"}}

	var all []string
	for _, r := range []*result.Result{calmService(t), overloaded, failed, noisy, faulted, {}} {
		all = append(all, screenOf(t, r, 80))
	}
	golden.Equal(t, "screens.txt", strings.Join(append(all, screenOf(t, failed, 36)), "\n"))
}

func TestAnswer_fitsAScreenWhateverTheRun(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	text := func() string {
		return strings.Repeat("wörd\x1b ", random.IntN(60)) + strings.Repeat("x", 1+random.IntN(2)*random.IntN(300))
	}
	clause := func() string { return strings.Repeat("do it ", 1+random.IntN(16)) } // no screen cuts a miss or an instruction

	for range 100 {
		r := sample(t)
		r.Findings = nil
		r.Run.Name, r.Verdict = text(), []result.Verdict{result.Pass, result.Fail, result.Invalid}[random.IntN(3)]
		r.Bottleneck, r.Backlog = &result.Bottleneck{Name: result.BottleneckPool, Evidence: text(), Advice: clause()}, &result.Backlog{Messages: 1e6}
		for i := range random.IntN(12) {
			code := []string{"stolen-cpu", result.CodeAutoAck, result.CodeFellBehind, "other"}[random.IntN(4)]
			r.Findings = append(r.Findings, []result.Finding{
				{Severity: result.Error, Code: code, What: clause(), Fix: clause()},
				{Severity: result.Error, Code: result.CodeAutoAck, What: clause(), Why: text(), Fix: clause()},
				{Severity: result.Warning, Code: code, What: text(), Why: text(), Fix: clause()},
			}[random.IntN(3)])
			r.Checks = append(r.Checks, result.Check{Name: fmt.Sprint("check ", i), Status: result.CheckUnknown, Evidence: clause()})
			r.Faults = append(r.Faults, r.Faults[0])
		}

		d := Document(&Run{Result: r})
		for _, columns := range []int{80, 100, 40} {
			got := document.Terminal{Columns: columns}.Screen(d)
			isWide := func(line string) bool { return utf8.RuneCountInString(line) > columns }
			if !documenttest.FitsScreen(d, "Also") || slices.ContainsFunc(strings.Split(got, "\n"), isWide) {
				t.Fatalf("it does not fit %d columns:\n%s", columns, got)
			}
			if strings.Contains(got, "\x1b") || !strings.Contains(got, " lost,") {
				t.Fatalf("an escape character, or no account:\n%s", got)
			}
		}
	}
}

func TestAnswer_perMessageHasWhatWasMeasured(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	r.Messages.Offered, r.RetryStorm.Amplification, r.Work = 250, new(1.001), &result.Work{StatementsPerMessage: new(4.0)}
	r.Service.CPUSecondsPerMessage, r.Service.MemoryPeakBytes = new(0.0004), new(18.0*(1<<20))
	for growth, want := range map[float64]string{
		1 << 10: "1 delivery, 4 statements, 400 µs CPU; peak memory 18 MiB",
		1 << 16: "1 delivery, 4 statements, 400 µs CPU; peak memory 18 MiB, growing by 64 KiB per message",
	} {
		if r.Service.MemoryGrowthBytesPerMessage = &growth; perMessageText(r) != want {
			t.Errorf("got %q, want %q", perMessageText(r), want)
		}
	}
	r.Service, r.Work, r.RetryStorm.Amplification = &result.UserService{}, nil, new(1.62)
	if got := perMessageText(r); got != "1.62 deliveries" {
		t.Errorf("without other figures: %q", got)
	}
}

func TestAnswer_saysKeptUpOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*result.Result)
		want   string
	}{
		"all was finished in time":     {func(*result.Result) {}, "400 msg/s; kept up"},
		"a queue built up for a while": {func(r *result.Result) { r.Bottleneck.Name = result.BottleneckUnclear }, "400 msg/s; kept up on average"},
		"too little to warn of, for 40s": {func(r *result.Result) {
			r.Rates.Applied, r.Inbox.AppliedPerSecond = result.Number(370), result.Number(370)
		}, "370 msg/s; finished 93 % of the offered rate"},
		"completions were not seen":     {func(r *result.Result) { r.Rates.Applied, r.Inbox.AppliedPerSecond = nil, nil }, result.NotMeasured},
		"the load waits for the system": {func(r *result.Result) { r.Profile = json.RawMessage(`{"load": {"mode": "closed"}}`) }, "400 msg/s"},
	} {
		r := calmService(t)
		tt.change(r)
		if got := screenOf(t, r, 100); !strings.Contains(got, "  Throughput   "+tt.want+"\n") {
			t.Errorf("%s: want the throughput %q in\n%s", name, tt.want, got)
		}
	}
}

func TestAnswerAndSummary_sayWhereLatencyEnds(t *testing.T) {
	t.Parallel()
	for end, want := range map[string][2]string{
		result.EndCommit: {" to commit;", "All exclude the warm-up.\n"},
		result.EndAck:    {" to the ack;", "Latency ends at the service's ack"},
		result.EndEvent:  {" to the event;", "Latency ends when the event"},
		result.EndRow:    {"inside the transaction)", "now() is the start of the transaction"},
	} {
		r := calmService(t)
		r.Service.LatencyEnd = end
		for i, got := range []string{strings.Join(strings.Fields(screenOf(t, r, 80)), " "), summaryOf(t, r)} {
			if !strings.Contains(got, want[i]) {
				t.Errorf("%s: want %q in\n%s", end, want[i], got)
			}
		}
	}
}

func TestAnswerAndSummary_showSettledRateOnlyIfItDiffers(t *testing.T) {
	t.Parallel()
	for _, unnamed := range []int64{0, 100} {
		r := calmService(t)
		r.Messages.Settled, r.Rates.Settled = unnamed, result.Number(*r.Rates.Applied+float64(unnamed))
		summary := summaryOf(t, r)
		if strings.Contains(summary, "\n  left the queues ") != (unnamed > 0) ||
			strings.Contains(screenOf(t, r, 100), "msg/s left the queues") != (unnamed > 0) {
			t.Errorf("%d unnamed messages:\n%s\n%s", unnamed, screenOf(t, r, 100), summary)
		}
	}
}

func TestAnswer_callsOnlyMeasuredMachineQuiet(t *testing.T) {
	t.Parallel()
	for share, want := range map[*float64]string{nil: "; noise not measured", new(0.1): "; quiet machine"} {
		r := calmService(t)
		if r.Process.OthersShareOfMachine = share; !strings.Contains(screenOf(t, r, 80), want) {
			t.Errorf("want %q in\n%s", want, screenOf(t, r, 80))
		}
	}
}

func TestAnswer_quotesErrorsAndCutsNoInstruction(t *testing.T) {
	t.Parallel()
	r, fix := calmService(t), strings.Repeat("do this, ", 60)+"and that"
	r.Verdict, r.Findings = result.Fail, []result.Finding{
		{Severity: result.Error, Code: result.CodeRequeueLoop, What: "7 messages loop", Why: strings.Repeat("because ", 200), Fix: fix},
		{Severity: result.Info, Code: result.CodeLoggedError, What: "the service logged 9 times: no sku"},
	}
	r.Checks = result.Checks{{Name: result.CheckEffects, Status: result.CheckUnknown, Evidence: strings.Repeat("set it, ", 40) + "or a command"}}
	got := strings.Join(strings.Fields(screenOf(t, r, 80)), " ")
	for _, want := range []string{"Error the service logged 9 times: no sku", fix, r.Checks[0].Evidence} {
		if !strings.Contains(got, want) {
			t.Errorf("%.40q is not in %s", want, got)
		}
	}
	if r.Verdict, r.Findings = result.Pass, r.Findings[1:]; strings.Contains(screenOf(t, r, 80), "no sku") {
		t.Error("a run that passes quotes a rare error")
	}
}

func TestAnswer_saysWhatTheBrokersMemoryIs(t *testing.T) {
	t.Parallel()
	for broker, want := range map[string]string{
		"rabbitmq": "100 KiB per queued message", "kafka": "heap capped at 512 MiB", "jetstream": "cap of 256 MiB", "sqs": "of the emulator",
	} {
		r := calmService(t)
		r.Profile = json.RawMessage(`{"name": "shop", "broker": "` + broker + `", "workers": {"count": 0, "prefetch": 1}}`)
		r.Service = nil
		r.Messages.QueuedAtEnd = 1024
		r.Utilization = &result.Utilization{BrokerResidentStartBytes: new(100.0 * (1 << 20)), BrokerResidentPeakBytes: new(200.0 * (1 << 20))}
		got := strings.Join(strings.Fields(screenOf(t, r, 200)), " ")
		if !strings.Contains(got, want) || strings.Contains(got, "per queued message") != (broker == "rabbitmq") {
			t.Errorf("%s: want %q in\n%s", broker, want, got)
		}
	}
}
