package rundoc

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// answerOnOneLine returns a run's answer without the line breaks of its fields.
func answerOnOneLine(t *testing.T, r *result.Result) string {
	t.Helper()
	return strings.Join(strings.Fields(screenOf(t, r, 0)), " ")
}

func TestAnswer_saysThatTheProducerFellBehind(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		verdict              result.Verdict
		code                 string // of an error
		who                  string
		applied              float64
		headline, throughput string
	}{
		"a pass":         {result.Pass, "", result.BehindProducer, 240, "accounted for, but the producer fell behind", "kept up with what the producer sent"},
		"an invalid run": {result.Invalid, result.CodeGeneratorLagged, result.BehindProducer, 240, "; the producer fell behind", "kept up with what the producer sent"},
		"a failed run":   {result.Fail, result.CodeExpectation, result.BehindProducer, 240, "; the producer fell behind", "kept up with what the producer sent"},
		"both":           {result.Pass, "", result.BehindBoth, 120, "but both the producer and the service fell behind", "finished 50 % of what the producer sent"},
	} {
		r := calmService(t)
		r.Verdict = tt.verdict
		r.Signals.FellBehind = tt.who
		r.Rates.Confirmed = new(240.0)
		r.Rates.Applied, r.Inbox.AppliedPerSecond = &tt.applied, &tt.applied
		r.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeFellBehind}}
		if tt.code != "" {
			r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: tt.code, What: "something"})
		}
		for _, line := range []string{Headline(r), describe.Sentence(r)} {
			if strings.Count(line, tt.headline) != 1 || strings.Count(line, "fell behind") != 1 {
				t.Errorf("%s: the first line is %q, want %q once", name, line, tt.headline)
			}
		}
		for _, want := range []string{"Load only 240 msg/s sent and confirmed, of the offered 400 msg/s", "msg/s; " + tt.throughput} {
			if got := answerOnOneLine(t, r); !strings.Contains(got, want) {
				t.Errorf("%s: want %q in %q", name, want, got)
			}
		}
	}
}

func TestAnswer_showsTheWorstFault(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	for _, kind := range []string{"broker.restart", "broker.kill", "network.delay", "postgres.stop", "workers.kill"} {
		r.Faults = append(r.Faults, result.Fault{Kind: kind, EndSeconds: 5, Storm: &result.Storm{Outcome: result.StormUndecided}})
	}
	r.Faults[2].EndSeconds = 900
	r.Faults[2].Storm.Outcome = result.StormStable
	r.Faults[3].EndSeconds = 360
	if got, want := answerOnOneLine(t, r), "Fault (worst of 5) postgres.stop for"; !strings.Contains(got, want) {
		t.Errorf("without ages: want %q in %q", want, got)
	}
	r.Faults[3].OldestAgeSeconds = new(365.0)
	r.Faults[4].OldestAgeSeconds = new(400.0)
	if got, want := answerOnOneLine(t, r), "Fault (worst of 5) workers.kill for"; !strings.Contains(got, want) {
		t.Errorf("want %q in %q", want, got)
	}
}

func TestAnswer_dualWriteIsNotAccountedFor(t *testing.T) {
	t.Parallel()
	for verdict, severity := range map[result.Verdict]result.Severity{result.Pass: result.Warning, result.Fail: result.Error} {
		r := calmService(t)
		r.Service = nil
		r.Verdict = verdict
		r.Findings = []result.Finding{{Severity: severity, Code: result.CodeEventOnlyInMemory, What: "30 orders have no event", Why: "a crash"}}
		if text := screenOf(t, r, 200); Headline(r) != "30 orders have no event" || strings.Contains(text, "0 lost") {
			t.Errorf("%s:\n%s", verdict, text)
		}
		if sentence := describe.Sentence(r); strings.Count(sentence, "30 orders have no event") != 1 || strings.Contains(sentence, "accounted for") {
			t.Errorf("%s: %s", verdict, sentence)
		}
	}
}

func TestAnswer_requeueLoopDidNotKeepUp(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	r.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeRequeueLoop, What: "a loop"}}
	r.Rates.Parked = result.Number(46)
	if text := screenOf(t, r, 200); !strings.Contains(text, "; 46 msg/s were parked") || strings.Contains(text, "kept up") {
		t.Error(text)
	}
}

func TestAdvice_isInEveryFormatOnce(t *testing.T) {
	t.Parallel()
	r := &result.Result{
		Verdict:    result.Fail,
		Bottleneck: &result.Bottleneck{Name: result.BottleneckNone},
		Classes:    map[string]*result.Class{"reset": {Bottleneck: &result.Bottleneck{Name: result.BottleneckOtherClasses, Evidence: "reset waited."}}},
	}
	describe.TakeAdvice(r, &result.Advice{Change: &result.Change{Text: "Use 6 workers", Set: []string{"workers.count=6"}, Figures: []result.AdvisedFigure{
		{Path: "latency_seconds.sojourn.p99", Measured: new(3.11), Predicted: new(0.05)},
	}}})

	markdown := document.Markdown(Document(&Run{Result: r}))
	for name, text := range map[string]string{"Markdown": markdown, "--verbose": summaryOf(t, r), "screen": screenOf(t, r, 0)} {
		text = strings.Join(strings.Fields(strings.ReplaceAll(text, `\`, "")), " ")
		hasSetting := name == "screen" || strings.Contains(text, "--set workers.count=6") // the command adds Next to the screen
		if strings.Count(text, "Use 6 workers.") != 1 || !strings.Contains(text, "from 3.11 s to about 50 ms") || !hasSetting {
			t.Errorf("%s: %s", name, text)
		}
	}

	if row := words.Prediction(r.Advice).Rows[0]; row[2].Text != "3.11 s" || row[3].Text != "about 50 ms" {
		t.Errorf("the page has %+v", row)
	}
}

func TestAnswer_keepsEveryMissOrCountsIt(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	r.Verdict = result.Fail
	r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeThreshold}}
	for i := range 40 {
		r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: fmt.Sprintf("messages.lost<%d", i), Observed: new(99.0)})
	}

	wantIn(t, answerOnOneLine(t, r), "lost<0 was missed", "lost<3 was missed", "Omitted: ")
	wantIn(t, summaryOf(t, r), "lost<39 was missed")
}

func TestAnswer_lowerBoundsOfHarmAreNoObjectives(t *testing.T) {
	t.Parallel()
	for expression, want := range map[string]string{
		"oldest_age_seconds.unsettled.max>=15s": "Thresholds 1 of 1 met; 1 of them only checked that a fault was felt, such as Oldest-message age ≥ 15 s Limit",
		"rates.applied_per_second>=15":          "Thresholds 1 of 1 met Limit",
	} {
		r := calmService(t)
		r.Thresholds = []result.ThresholdOutcome{{Expression: expression, OK: true}}
		wantIn(t, answerOnOneLine(t, r), want)
	}
}
