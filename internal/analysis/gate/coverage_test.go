package gate_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
)

func TestGate_namesChangedKeysThatNeverActed(t *testing.T) {
	t.Parallel()
	const tiers = `"topology": {"tiers": [0.01]}`
	for name, tt := range map[string]struct {
		change          string
		baselineRetries int64
		key, explained  string // "" if all was checked
	}{
		"delays":                     {tiers, 0, "topology.tiers", "topology.tiers (no message was retried; that takes the built-in profile outage"},
		"attempts":                   {`"retry": {"attempts": 5}`, 3, "retry.attempts", "no message used up its retries; that takes a fault workers.fail"},
		"a feature that is off":      {`"inbox": {"batch": {"size": 7}}`, 0, "inbox.batch.size", "the feature is off; that takes inbox.strategy=batch"},
		"delays that a side has met": {tiers, 3, "", ""},
		"a key that always acts":     {`"workers": {"prefetch": 99}`, 0, "", ""},
	} {
		was := resulttest.Runs(10, 40, 1)
		now := resulttest.Runs(10, 40, 2)
		for i := range was {
			was[i].Profile = []byte(`{"name": "busy"}`)
			now[i].Profile = []byte(`{"name": "busy", ` + tt.change + `}`)
			was[i].Errors = &result.Errors{}
			now[i].Errors = &result.Errors{}
			was[i].Messages.RetriesScheduled = tt.baselineRetries
		}
		r := gatetest.Judged(t, was, now, true)
		first, rest, _ := strings.Cut(screenOf(r), "\n")
		if r.Status != gate.Pass || strings.Join(r.Unchecked(), " ") != tt.key || !strings.Contains(strings.Join(strings.Fields(rest), " "), tt.explained) {
			t.Errorf("%s: %s\n%s", name, first, rest)
		}
		if tt.key != "" && !strings.HasSuffix(first, "the changed "+tt.key+" not checked") {
			t.Errorf("%s: %s", name, first)
		}
	}
}

func TestGate_namesMaskedValuesInFirstLine(t *testing.T) {
	t.Parallel()
	for _, status := range []gate.Status{gate.Pass, gate.Undecided, gate.Fail} {
		r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2), true)
		r.Status = status
		r.NoteMasked([]string{"service.env.A", "service.env.B"})
		if first, _, _ := strings.Cut(screenOf(r), "\n"); !strings.HasSuffix(first, "; service.env.A and service.env.B not checked") {
			t.Errorf("%s: %s", status, first)
		}
	}
}
