package result

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"strings"
	"testing"

	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func summaryOf(t *testing.T, r *Result) string {
	t.Helper()
	return golden.Written(t, func(w io.Writer) error { return Summary(w, r) })
}

func TestSummary_passedOutage(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Dir, r.Files = "results/20260301-120000-outage", []string{FileResult, FileProfile, FileSeries}
	golden.Equal(t, "summary-pass.txt", summaryOf(t, r))
}

func TestSummary_brokenGuarantee(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Messages.Lost, r.Messages.DuplicateEffects, r.Faults, r.RetryStorm = Fail, 3, 1200, nil, Storm{}
	r.Findings = append(r.Findings, Finding{Severity: Error, Code: "lost", What: "3 confirmed messages were found nowhere"})
	r.Thresholds = append(r.Thresholds, ThresholdOutcome{Expression: "latency_seconds.relay_lag.p99<1s"})
	golden.Equal(t, "summary-fail.txt", summaryOf(t, r))
}

func TestSummary_namesOtherProcessesOnBusyHost(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Findings = Invalid, []Finding{{Severity: Error, Code: "publisher-slow", What: "messages were late"}}
	for share, want := range map[float64]string{0.74: "stop the other programs, and rerun; to accept noisy timings, add --set expect.busy_machine=true", 0.1: "rerun when the machine is less busy"} {
		r.Process.OthersShareOfMachine = &share
		if got := r.Advice(); !strings.HasPrefix(got, want) {
			t.Errorf("with %v: %q, want %q", share, got, want)
		}
	}
}

func TestSummary_starvedRunStatesValidFactsFirst(t *testing.T) {
	t.Parallel()
	starved := Finding{Severity: Error, Code: "threads-waited", What: "this process's threads waited"}
	for name, tt := range map[string]struct {
		findings []Finding
		want     string
	}{
		"its machine was busy": {[]Finding{starved, {Severity: Error, Code: CodeThreshold, What: "p99 does not hold"}, {Severity: Warning, Code: "not-drained", What: "a remark"}},
			"INVALID  outage: every one of 16,000 messages is accounted for, but timings and rates cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      why: this process's threads waited\n      what to do: rerun when the machine is less busy"},
		"a fault left no mark, too": {[]Finding{starved, {Severity: Error, Code: "fault-without-mark", What: "it tested nothing"}},
			"INVALID  outage: every one of 16,000 messages is accounted for, but the measurement cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      run "},
		"its account is not sound": {[]Finding{starved, {Severity: Error, Code: "account", What: "a queue could not be read"}},
			"INVALID  outage: the measurement cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      run "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := sample()
			r.Verdict, r.Findings = Invalid, tt.findings
			if got := summaryOf(t, r); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got  %q\nwant %q", got[:len(tt.want)], tt.want)
			}
		})
	}
}

func TestSummary_countsInstances(t *testing.T) {
	t.Parallel()
	load, work := Instance{Role: "load"}, Instance{Role: "work"}
	for want, instances := range map[string][]Instance{
		"2 CPUs, all on one machine\n":                         {{Offered: 16000}},
		"2 CPUs, with 3 load instances and 2 work instances\n": {load, load, load, work, work},
		"2 CPUs, with 1 load instance and 1 work instance\n":   {load, work},
		"2 CPUs, with 2 work instances\n":                      {work, work},
	} {
		r := sample()
		r.Run.Instances = instances
		if got := summaryOf(t, r); !strings.Contains(got, want) {
			t.Errorf("lacks %q:\n%s", want, got)
		}
	}
}

func TestSummary_emptyRun(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "summary-empty.txt", summaryOf(t, &Result{Verdict: Invalid}))
}

func TestSummary_missedThresholdWithTwoFaults(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Verdict, r.Thresholds[0] = Fail, ThresholdOutcome{"latency_seconds.confirm.p99<5ms", Number(0.0123), false, ""}
	r.Findings = append(r.Findings, Finding{Severity: Error, Code: CodeThreshold, What: "latency_seconds.confirm.p99<5ms does not hold"})
	r.Faults = append(r.Faults, Fault{Kind: "workers.fail", StartSeconds: 30, EndSeconds: 130, Storm: &Storm{Outcome: StormMetastable}})
	golden.Equal(t, "summary-missed.txt", summaryOf(t, r))
}

func TestSummary_uncheckedMessagesAreNotAccountedFor(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Messages = Messages{Offered: 16000, Confirmed: 16000, Settled: 15900, Parked: 100}
	r.Observed = SeeAll &^ (SeeEffects | SeeDuplicates)
	r.OmitUnobserved()
	got := summaryOf(t, r)
	if want := "PASS  outage: 15,900 of 16,000 messages left the queues, and their effects were not checked; 100 parked\n"; !strings.HasPrefix(got, want) {
		t.Errorf("got  %q\nwant %q", got[:len(want)], want)
	}
	if want := "    settled, effects unknown     15,900\n"; !strings.Contains(got, want) {
		t.Errorf("lacks %q:\n%s", want, got)
	}
	for line := range strings.Lines(got) {
		for _, unknown := range []string{"accounted", "lost", "applied to", "duplicate effects", "missing effects"} {
			if strings.Contains(line, unknown) && !strings.HasSuffix(line, NotMeasured+"\n") {
				t.Errorf("it speaks of %q, of which nobody knows: %s", unknown, line)
			}
		}
	}
	for path, known := range map[string]bool{"messages.lost": false, "messages.applied": false, "messages.parked": true, "messages.settled": true} {
		if _, ok, err := r.Lookup(path); ok != known || err != nil {
			t.Errorf("%s is known: %v (%v)", path, ok, err)
		}
	}
}

func TestSummary_distinguishesParkingsFromParkedMessages(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Messages.Parked, r.Messages.ParkedByReason = 96, map[string]int64{"attempts-exhausted": 100, "permanent": 2}
	if got, want := summaryOf(t, r), "\n  the reasons above count 102 parking events; 96 messages remained parked\n"; !strings.Contains(got, want) {
		t.Errorf("lacks %q:\n%s", want, got)
	}
}

func TestSummary_missingVerdictIsNoPass(t *testing.T) {
	t.Parallel()
	if got := summaryOf(t, &Result{}); !strings.HasPrefix(got, "NO VERDICT") {
		t.Errorf("got %q", got[:20])
	}
}

func TestSummary_escapesUntrustedText(t *testing.T) {
	t.Parallel()
	const evil = "a\x1b[2J\u202eb\nPASS\x9b"
	r := sample()
	r.Run.ID, r.Run.Name, r.Run.Version = evil, evil, evil
	r.Run.Labels = map[string]string{evil: evil}
	r.Environment.Broker = Broker{Product: evil, Version: evil}
	r.Environment.Postgres.Version = evil
	r.Findings = []Finding{{Severity: Severity(evil), Code: evil, What: evil}}
	r.Thresholds = []ThresholdOutcome{{Expression: evil}}
	r.Messages.ParkedByReason = map[string]int64{evil: 1}
	r.OldestAge.Tiers = map[string]*Age{evil: {}}
	r.Faults = []Fault{{Kind: evil, Evidence: map[string]float64{evil: 1}, Storm: &Storm{Outcome: evil}}}
	r.RetryStorm.Outcome = evil
	r.Dir, r.Files = evil, []string{evil}
	got := summaryOf(t, r)
	for _, c := range got {
		if c != '\n' && (c < ' ' || c == 0x7f || c >= 0x80 && c < 0xa0 || c == '\u202e' || c == '\ufffd') {
			t.Fatalf("the character %U came through:\n%q", c, got)
		}
	}
	if strings.Contains(got, "\nPASS") {
		t.Error("a name began a line of its own")
	}
}

func TestSummary_namesOneTraceOfEachKind(t *testing.T) {
	t.Parallel()
	text := summaryOf(t, &Result{Traces: &Traces{Messages: []TracedMessage{
		{Why: "lost", Seq: 3, TraceID: "aa"}, {Why: "slowest", Seq: 4, TraceID: "bb", Seconds: Number(6.6)}, {Why: "slowest", Seq: 5, TraceID: "cc", Seconds: Number(6.5)},
	}}})
	want := "\nTraces\n  lost                x-seq 3        trace aa\n  slowest     6.60 s  x-seq 4        trace bb\n"
	if !strings.Contains(text, want) {
		t.Errorf("got\n%s\nwant in it\n%s", text, want)
	}
}

func TestSummary_returnsWriteError(t *testing.T) {
	t.Parallel()
	if err := Summary(fullDisk{}, sample()); !errors.Is(err, errFull) {
		t.Errorf("got %v, want the writer's error", err)
	}
}

func TestNumberFormats(t *testing.T) {
	t.Parallel()
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000", math.MinInt64: "-9,223,372,036,854,775,808"} {
		if got := CountText(n); got != want {
			t.Errorf("whole(%d) is %s, want %s", n, got, want)
		}
	}
	for x, want := range map[float64]string{0: "0 s", 0.0000123: "12 µs", 0.00085: "850 µs", 0.0012345: "1.23 ms", 0.0123: "12.3 ms", 0.999: "999 ms", 0.9999: "1.00 s",
		4.557: "4.56 s", 71.3: "71.3 s", 119.99: "2 min 0 s", 125: "2 min 5 s", 100000: "1,666 min 40 s", -0.5: "-500 ms", -125: "-2 min 5 s", 0.0009999: "1.00 ms"} {
		if got := DurationText(x); got != want {
			t.Errorf("SpanText(%v) is %s, want %s", x, got, want)
		}
	}
	for x, want := range map[float64]string{0: "0", 5: "5", 1.617: "1.62", 12.34: "12.3", 1234.5: "1,235", 0.00123: "0.00123", 1e20: "1e+20"} {
		if got := NumberText(x); got != want {
			t.Errorf("NumberText(%v) is %s, want %s", x, got, want)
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

func TestRead_masksStoredSecrets(t *testing.T) {
	t.Parallel()
	r, dir := sample(), t.TempDir()
	const address = "mysql://app:hunter2@db"
	r.Profile = []byte(`{"service": {"env": {"DB": "` + address + `"}}}`)
	r.Run.Labels["db"], r.Findings[0].What = address, "the service said "+address
	must.Do(t, Write(dir, r))
	if read := string(must.Get(json.Marshal(must.Get(ReadWith(dir, noChecks))(t)))(t)); strings.Count(read, "app:xxxxx@db") != 3 {
		t.Errorf("want three masked addresses in %s", read)
	}
}

func TestSummary_namesTimeScaleOfTiers(t *testing.T) {
	t.Parallel()
	for scale, want := range map[string]bool{"0.02": true, "1": false} {
		r := sample()
		r.Profile, r.OldestAge.Tiers = json.RawMessage(`{"topology":{"time_scale":`+scale+`}}`), map[string]*Age{"5s": {Max: 0.1}}
		if got := summaryOf(t, r); strings.Contains(got, "times "+scale+" (topology.time_scale)") != want {
			t.Errorf("scale %s is mentioned: %t, want %t\n%s", scale, !want, want, got)
		}
	}
}
