package result

import (
	"slices"
	"strings"
	"testing"
)

const p99OfIngest = "classes.ingest.latency_seconds.sojourn.p99"

// delayedIngest is a run whose rules have different advice for the run and for the class that missed its threshold.
func delayedIngest() *Result {
	return &Result{
		Verdict:    Fail,
		Thresholds: []ThresholdOutcome{{Expression: p99OfIngest + "<1s", Observed: new(3.11)}},
		Bottleneck: &Bottleneck{Name: BottleneckConcurrency, Advice: "Try more.", Set: []string{"workers.concurrency=9"}},
		Classes: map[string]*Class{
			"ingest": {Bottleneck: &Bottleneck{Name: BottleneckOtherClasses, Advice: "Try a priority.", Set: []string{"load.classes.0.priority=5"}}},
			"render": {Bottleneck: &Bottleneck{Name: BottleneckNone}},
			"unused": nil,
		},
		Queues: map[string]*Queue{"all": {Bottleneck: &Bottleneck{Name: BottleneckConcurrency, Set: []string{"workers.concurrency=9"}}}},
	}
}

func TestAdviceText(t *testing.T) {
	t.Parallel()
	a := &Advice{
		Change: &Change{Text: "Give ingest a queue of its own", NeedsRate: new(400.0), Figures: []AdvisedFigure{
			{Path: p99OfIngest, Measured: new(3.11), Predicted: new(0.05034)},
			{Path: "messages.parked", Measured: new(12.0), Predicted: new(0.0)},
			{Path: "rates.applied_per_second", Measured: new(5.0), Predicted: new(6.0)},
			{Path: "latency_seconds.sojourn.p50", Measured: new(1.0), Predicted: new(2.14), IsWorse: true},
		}},
		Alternative: &Change{Text: "Use 3 handlers", Figures: []AdvisedFigure{{Path: p99OfIngest, Predicted: new(0.09)}}},
		Unpredicted: []string{"inbox.wal_bytes<1"},
	}

	const want = "Give ingest a queue of its own. The p99 of ingest should fall from 3.11 s to about 50 ms, " +
		"and the messages parked from 12 to 0. But the p50 should rise from 1.00 s to about 2.1 s. " +
		"It needs 400 msg/s of the servers, more than this run showed. Not predicted: inbox.wal_bytes<1. Or: use 3 handlers, for about 90 ms."
	if got := a.Text(); got != want {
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
		r.Messages = Messages{Parked: 17, ParkedValid: new(int64(17)), ParkedByReason: map[string]int64{"attempts-exhausted": 17}}
		r.Findings = []Finding{{Severity: Error, Code: CodeExpectation, Check: CheckParking, Fix: "set a rate limit"}}
		r.TakeAdvice(&Advice{Change: &Change{Figures: []AdvisedFigure{{Path: "messages.parked", Measured: new(17.0), Predicted: &predicted}}}})

		if fix := r.ParkedProblem().Fix; (fix != "") != tt.hasFix || (r.Problems()[0].Fix != "") != tt.hasFix || !strings.Contains(r.Bottleneck.Advice, tt.text) {
			t.Errorf("with %v parked: the fix is %q, and the advice %q", predicted, fix, r.Bottleneck.Advice)
		}
	}
}

func TestTakeAdvice_aSimulatedAnswerReplacesAllOthers(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		advice Advice
		text   string
		set    []string
	}{
		"a change":       {Advice{Change: &Change{Text: "Use 3 workers", Set: []string{"workers.count=3"}}}, "Use 3 workers.", []string{"workers.count=3"}},
		"none is needed": {},
	} {
		r := delayedIngest()
		r.TakeAdvice(&tt.advice)

		for _, b := range []*Bottleneck{r.Bottleneck, r.BottleneckToMend(), r.Classes["ingest"].Bottleneck, r.Queues["all"].Bottleneck} {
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
	withoutOwnAdvice := func(r *Result) { r.Bottleneck = &Bottleneck{Name: BottleneckNone} }
	for name, tt := range map[string]struct {
		change    func(*Result)
		text, set string
	}{
		"a class that missed comes first": {func(*Result) {}, "For ingest: try a priority. Not simulated.", ofClass},
		"the reason is given": {
			func(r *Result) { r.TakeAdvice(&Advice{NotSimulated: "it is Kafka"}) }, "For ingest: try a priority. Not simulated: it is Kafka.", ofClass,
		},
		"no class has missed":      {func(r *Result) { r.Thresholds = nil }, "Try more. Not simulated.", ofRun},
		"the class has no setting": {func(r *Result) { r.Classes["ingest"].Bottleneck.Set = nil }, "Try more. Not simulated.", ofRun},
		"a known mistake":          {func(r *Result) { r.Findings = []Finding{{Code: CodeRequeueLoop}} }, "Try more. Not simulated.", ofRun},
		"only a class has advice": {func(r *Result) {
			withoutOwnAdvice(r)
			r.Thresholds = nil
		}, "For ingest: try a priority. Not simulated.", ofClass},
		"that advice could cost a threshold": {func(r *Result) {
			withoutOwnAdvice(r)
			r.Thresholds[0].OK = true
		}, "", ""},
		"nothing helps": {func(r *Result) {
			withoutOwnAdvice(r)
			r.Classes = nil
			r.TakeAdvice(&Advice{NotSimulated: "no setting helps"})
		}, "None: no setting helps.", ""},
	} {
		r := delayedIngest()
		tt.change(r)
		if b := r.BottleneckToMend(); b.Advice != tt.text || Joined(" ", b.Set...) != tt.set {
			t.Errorf("%s: got %+v", name, b)
		}
	}
}
