package report

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// lostRun is a run of a service that acks too early.
func lostRun() *result.Result {
	return &result.Result{
		Verdict: result.Fail, Messages: result.Messages{Offered: 150, Applied: 143, Lost: 7},
		Bottleneck: &result.Bottleneck{Name: result.BottleneckNone, Evidence: "The service kept up."},
		Findings: []result.Finding{
			{Severity: result.Error, Code: "lost", What: "confirmed messages were found nowhere: lost: 7, allowed 0", Detail: "x-seq [19 39]; run `spillway explain out`"},
			{Severity: result.Error, Code: result.CodeAckedWithoutEffect, What: "7 messages were acked and lost from orders", Why: "the service acks before its commit", Fix: "ack after the commit"},
		},
	}
}

func TestLeadOf(t *testing.T) {
	t.Parallel()
	const accounted, noThresholds = "every one of 0 messages is accounted for", "Thresholds: None were set, so the verdict says nothing about latency or throughput."
	behind := result.Finding{Severity: result.Warning, Code: result.CodeFellBehind, What: "only 30 of 50 msg/s were processed", Fix: "see the stages"}
	met := result.ThresholdOutcome{Expression: "messages.parked<=3", OK: true}
	for name, c := range map[string]struct {
		run  *result.Result
		want []string
	}{
		"a diagnosed loss": {lostRun(), []string{"7 messages were acked and lost from orders", "Why: The service acks before its commit.", "Fix: Ack after the commit."}},
		"no thresholds":    {&result.Result{Verdict: result.Pass}, []string{accounted + "; 0 parked", noThresholds}},
		"an interrupted run": {
			&result.Result{Verdict: result.Interrupted, Run: result.Run{ExitCode: result.ExitInterrupted}, Findings: []result.Finding{{Severity: result.Warning, Code: "interrupted"}}},
			[]string{accounted + "; 0 parked", "Interrupted: The figures cover only the part of the run before that."},
		},
		"a pass that fell behind": {
			&result.Result{Verdict: result.Pass, Findings: []result.Finding{behind}, Thresholds: []result.ThresholdOutcome{met, met}},
			[]string{accounted + ", but the workers fell behind; 0 parked", "Fell behind: Only 30 of 50 msg/s were processed.", "Thresholds: All 2 were met."},
		},
		"a threshold missed for falling behind": {
			&result.Result{
				Verdict: result.Fail, Findings: []result.Finding{{Severity: result.Error, Code: result.CodeThreshold}, behind},
				Thresholds: []result.ThresholdOutcome{met, {Expression: "latency_seconds.sojourn.p99<1s", Observed: new(3.5)}},
			},
			[]string{"threshold End-to-end latency p99 < 1s was missed: 3.50 s", "Fell behind: Only 30 of 50 msg/s were processed."},
		},
		"a busy machine, and checks that were not made": {
			&result.Result{
				Verdict: result.Pass, Findings: []result.Finding{{Severity: result.Warning, Code: "stolen-cpu", What: "the hypervisor took 11 %"}},
				Checks: result.Checks{
					{Name: result.CheckAcks, Status: result.CheckUnknown, Evidence: "they were not observed"},
					{Name: result.CheckLoops, Status: result.CheckUnknown, Evidence: "they were not observed"},
				},
			},
			[]string{accounted + "; 0 parked; acks and loops not checked", "Noisy timings: The hypervisor took 11 %.", noThresholds, "Not checked: Acks, loops: they were not observed."},
		},
	} {
		lead := LeadOf(c.run)
		got := []string{lead.Headline}
		for _, n := range slices.Concat(lead.Problems, lead.Notes) {
			got = append(got, n.Label+": "+n.Text)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

func TestPage_statesAFailureOnce(t *testing.T) {
	t.Parallel()
	_, body, _ := strings.Cut(pageOf(t, &Run{Result: lostRun()}), "<body>")
	open, collapsed, _ := strings.Cut(body, "<details")
	for text, want := range map[string]int{"acked and lost": 1, "acks before its commit": 1, "after the commit": 1, "x-seq": 0, "`": 0, "Bottleneck": 0} {
		if got := strings.Count(open, text); got != want {
			t.Errorf("the page says %q %d times, want %d", text, got, want)
		}
	}
	wantInPage(t, collapsed, "x-seq [19 39]; run </bdi><code>spillway explain out</code>", "<code>acked-without-effect</code>")
}

func TestThresholdsInWords(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"oldest_age_seconds.unsettled.max >= 15s":     "Oldest-message age ≥ 15s",
		"at 40/s, messages.parked==0 does not hold":   "at 40/s, Messages parked = 0 does not hold",
		"add --slo messages.parked==0":                "",
		"add 'messages.parked==0' or workers.count=2": "",
	} {
		if want == "" {
			want = text
		}
		if got := thresholdsInWords(text); got != want {
			t.Errorf("%q reads %q, want %q", text, got, want)
		}
	}
}

// Rounded to 0.1965 first, this peak would read 197 ms in the legend and 196 ms in its tile.
func TestColumn_keepsItsPeakExact(t *testing.T) {
	t.Parallel()
	got := string(must.Get(json.Marshal(column{0.012345678, math.NaN(), 0.19648, 0.19649, math.Inf(1)}))(t))
	if want := "[0.01235,null,0.19649,0.19649,null]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
