package describe

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

const p99OfIngest = "classes.ingest.latency_seconds.sojourn.p99"

// delayedIngest is a run whose rules have different advice for the run and for the class that missed its threshold.
func delayedIngest() *result.Result {
	return &result.Result{
		Verdict:    result.Fail,
		Thresholds: []result.ThresholdOutcome{{Expression: p99OfIngest + "<1s", Observed: new(3.11)}},
		Bottleneck: &result.Bottleneck{Name: result.BottleneckConcurrency, Advice: "Try more.", Set: []string{"workers.concurrency=9"}},
		Classes: map[string]*result.Class{
			"ingest": {Bottleneck: &result.Bottleneck{Name: result.BottleneckOtherClasses, Advice: "Try a priority.", Set: []string{"load.classes.0.priority=5"}}},
			"render": {Bottleneck: &result.Bottleneck{Name: result.BottleneckNone}},
			"unused": nil,
		},
		Queues: map[string]*result.Queue{"all": {Bottleneck: &result.Bottleneck{Name: result.BottleneckConcurrency, Set: []string{"workers.concurrency=9"}}}},
	}
}

func TestAdviceText(t *testing.T) {
	t.Parallel()
	a := &result.Advice{
		Change: &result.Change{Text: "Give ingest a queue of its own", NeedsRate: new(400.0), Figures: []result.AdvisedFigure{
			{Path: p99OfIngest, Measured: new(3.11), Predicted: new(0.05034)},
			{Path: "messages.parked", Measured: new(12.0), Predicted: new(0.0)},
			{Path: "rates.applied_per_second", Measured: new(5.0), Predicted: new(6.0)},
			{Path: "latency_seconds.sojourn.p50", Measured: new(1.0), Predicted: new(2.14), IsWorse: true},
		}},
		Alternative: &result.Change{Text: "Use 3 handlers", Figures: []result.AdvisedFigure{{Path: p99OfIngest, Predicted: new(0.09)}}},
		Unpredicted: []string{"inbox.wal_bytes<1"},
	}

	const want = "Give ingest a queue of its own. The p99 of ingest should fall from 3.11 s to about 50 ms, " +
		"and the messages parked from 12 to 0. But the p50 should rise from 1.00 s to about 2.1 s. " +
		"It needs 400 msg/s of the servers, more than this run showed. Not predicted: inbox.wal_bytes<1. Or: use 3 handlers, for about 90 ms."
	if got := adviceText(a); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestParkedProblem_leavesItsFixToTheAdvice(t *testing.T) {
	t.Parallel()
	for predicted, tt := range map[float64]struct {
		text   string
		hasFix bool
	}{
		0:  {"should fall from 17 to 0", false},
		16: {"should stay at about 16", true},
	} {
		r := delayedIngest()
		r.Messages = result.Messages{Parked: 17, ParkedValid: new(int64(17)), ParkedByReason: map[string]int64{"attempts-exhausted": 17}}
		r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeExpectation, Check: result.CheckParking, Fix: "set a rate limit"}}
		TakeAdvice(r, &result.Advice{Change: &result.Change{Figures: []result.AdvisedFigure{{Path: "messages.parked", Measured: new(17.0), Predicted: &predicted}}}})

		if fix := ParkedProblem(r).Fix; (fix != "") != tt.hasFix || (Problems(r)[0].Fix != "") != tt.hasFix || !strings.Contains(r.Bottleneck.Advice, tt.text) {
			t.Errorf("with %v parked: the fix is %q, and the advice %q", predicted, fix, r.Bottleneck.Advice)
		}
	}
}

func TestTakeAdvice_aSimulatedAnswerReplacesAllOthers(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		advice result.Advice
		text   string
		set    []string
	}{
		"a change":       {result.Advice{Change: &result.Change{Text: "Use 3 workers", Set: []string{"workers.count=3"}}}, "Use 3 workers.", []string{"workers.count=3"}},
		"none is needed": {},
	} {
		r := delayedIngest()
		TakeAdvice(r, &tt.advice)

		for _, b := range []*result.Bottleneck{r.Bottleneck, BottleneckToMend(r), r.Classes["ingest"].Bottleneck, r.Queues["all"].Bottleneck} {
			if b.Advice != tt.text || !slices.Equal(b.Set, tt.set) {
				t.Errorf("%s: got %+v", name, b)
			}
		}
		if b := r.Classes["render"].Bottleneck; len(b.Set) > 0 {
			t.Errorf("%s: a class that did not wait has %+v", name, b)
		}
	}
}

func TestBottleneckToMend_hasTheAdviceOfOneRule(t *testing.T) {
	t.Parallel()
	const ofRun, ofClass = "workers.concurrency=9", "load.classes.0.priority=5"
	withoutOwnAdvice := func(r *result.Result) { r.Bottleneck = &result.Bottleneck{Name: result.BottleneckNone} }
	for name, tt := range map[string]struct {
		change    func(*result.Result)
		text, set string
	}{
		"a class that missed comes first": {func(*result.Result) {}, "For ingest: try a priority. Not simulated.", ofClass},
		"the reason is given": {
			func(r *result.Result) { TakeAdvice(r, &result.Advice{NotSimulated: "it is Kafka"}) }, "For ingest: try a priority. Not simulated: it is Kafka.", ofClass,
		},
		"no class has missed":      {func(r *result.Result) { r.Thresholds = nil }, "Try more. Not simulated.", ofRun},
		"the class has no setting": {func(r *result.Result) { r.Classes["ingest"].Bottleneck.Set = nil }, "Try more. Not simulated.", ofRun},
		"a known mistake":          {func(r *result.Result) { r.Findings = []result.Finding{{Code: result.CodeRequeueLoop}} }, "Try more. Not simulated.", ofRun},
		"only a class has advice": {func(r *result.Result) {
			withoutOwnAdvice(r)
			r.Thresholds = nil
		}, "For ingest: try a priority. Not simulated.", ofClass},
		"that advice could cost a threshold": {func(r *result.Result) {
			withoutOwnAdvice(r)
			r.Thresholds[0].OK = true
		}, "", ""},
		"nothing helps": {func(r *result.Result) {
			withoutOwnAdvice(r)
			r.Classes = nil
			TakeAdvice(r, &result.Advice{NotSimulated: "no setting helps"})
		}, "None: no setting helps.", ""},
	} {
		r := delayedIngest()
		tt.change(r)
		if b := BottleneckToMend(r); b.Advice != tt.text || result.Joined(" ", b.Set...) != tt.set {
			t.Errorf("%s: got %+v", name, b)
		}
	}
}
