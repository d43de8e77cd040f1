package gate_test

import (
	"slices"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
)

func TestJudge_unknownPercentilesDoNotPass(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(8, 40, 1), resulttest.Runs(8, 40, 2)
	for _, r := range slices.Concat(was, now) {
		result.OmitPercentiles(r, r.Latency.Sojourn.Count+1)
	}
	if r := gatetest.Judged(t, was, now, true); r.Status != gate.Invalid {
		t.Errorf("the gate is %s, want it invalid: %+v", r.Status, r.Checks)
	}
}
