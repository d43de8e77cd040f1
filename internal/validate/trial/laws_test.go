package trial_test

import (
	"math/rand/v2"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

type defect struct {
	name  string
	apply func(*result.Result)
}

func withFinding(severity result.Severity, code string) defect {
	return defect{code, func(r *result.Result) {
		r.Findings = append(r.Findings, result.Finding{Severity: severity, Code: code, What: code})
	}}
}

func ofProducer(name string, apply func(*result.Result)) defect {
	return defect{name, func(r *result.Result) {
		if r.Requests != nil {
			apply(r)
		}
	}}
}

var defects = []defect{
	withFinding(result.Warning, result.CodeBrokerRefused),
	withFinding(result.Warning, result.CodeSetupSuspect),
	withFinding(result.Warning, result.CodeConstraintViolations),
	withFinding(result.Warning, result.CodeWritesDiffer),
	withFinding(result.Error, result.CodeRequeueLoop),
	withFinding(result.Error, result.CodeFaultFailed),
	{"returned", func(r *result.Result) { r.Messages.Returned = 4 }},
	{"lost", func(r *result.Result) { r.Messages.Lost = 3 }},
	{"not audited", func(r *result.Result) { r.Messages.NotAudited = 5 }},
	{"unconfirmed", func(r *result.Result) { r.Messages.Confirmed -= 2 }},
	{"still queued", func(r *result.Result) { r.Messages.QueuedAtEnd = 7 }},
	{"without effect", func(r *result.Result) { r.Messages.WithoutEffect = new(int64(2)) }},
	{"a threshold", func(r *result.Result) {
		r.Thresholds = []result.ThresholdOutcome{{Expression: "messages.parked==0"}}
		withFinding(result.Error, result.CodeThreshold).apply(r)
	}},
	ofProducer("pending requests", func(r *result.Result) { r.Requests.Pending = 1 }),
	ofProducer("orders without an event", func(r *result.Result) { r.Publish.OrdersWithoutEvent = new(int64(2)) }),
	ofProducer("phantom events", func(r *result.Result) { r.Publish.EventsWithoutOrder = new(int64(2)) }),
}

func TestLaws_aFurtherDefectNeverMakesADrillPass(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(1, 2))
	for _, producer := range []bool{false, true} {
		p, _ := soundRun(producer)
		for _, d := range drill.DrillsOf(p) {
			for range 200 {
				addDefects(t, d.Name, producer, source)
			}
		}
	}
}

// addDefects adds a few defects to a sound run, one after the other.
func addDefects(t *testing.T, name string, producer bool, source *rand.Rand) {
	t.Helper()
	p, res := soundRun(producer)
	if name != trial.SteadyLoad {
		p.Faults = []profile.Fault{{}}
	}
	var added []string
	before := trial.Pass
	for _, i := range source.Perm(len(defects))[:4] {
		defects[i].apply(res)
		added = append(added, defects[i].name)
		j := trial.Judge(trial.Trial{Name: name, Profile: p, Result: res})
		if before != trial.Pass && (j.Status == trial.Pass || j.Status == trial.Skipped) {
			t.Fatalf("%s of a producer (%t) was %s, and is %s after %q: %s", name, producer, before, j.Status, added, j.Summary)
		}
		before = j.Status
	}
}
