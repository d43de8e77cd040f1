package advice_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/advice"
	"spillway/internal/model"
	"spillway/internal/result"
)

func failedRun() *result.Result {
	return &result.Result{
		Verdict: result.Fail, Run: result.Run{ExitCode: result.ExitMissed},
		Bottleneck: &result.Bottleneck{Name: result.BottleneckConcurrency, Advice: "Try more.", Set: []string{"workers.concurrency=9"}},
	}
}

func useThreeWorkers(model.Run) *result.Advice {
	return &result.Advice{Change: &result.Change{Text: "Use 3 workers", Set: []string{"workers.count=3"}}}
}

func TestGive_keepsTheRulesAndTheVerdict(t *testing.T) {
	t.Parallel()
	interrupted, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	for why, tt := range map[string]struct {
		isInterrupted bool
		simulate      advice.Simulator
	}{
		"a bug in spillway (no queue)": {simulate: func(run model.Run) *result.Advice {
			run.Result.Verdict = result.Pass
			panic("no queue")
		}},
		"was interrupted": {isInterrupted: true, simulate: func(model.Run) *result.Advice {
			interrupt()
			<-t.Context().Done()
			return nil
		}},
	} {
		ctx := t.Context()
		if tt.isInterrupted {
			ctx = interrupted
		}
		r := failedRun()

		advice.Give(ctx, model.Run{Result: r}, tt.simulate)

		isSame := r.Verdict == result.Fail && r.Run.ExitCode == result.ExitMissed && slices.Equal(r.Bottleneck.Set, failedRun().Bottleneck.Set)
		if !isSame || r.SimulatedChange() != nil || !strings.Contains(r.Bottleneck.Advice, why) {
			t.Errorf("%s: %s, exit code %d, %+v", why, r.Verdict, r.Run.ExitCode, r.Bottleneck)
		}
	}
}

func TestGive_predictsOnlyForAMeasuredRun(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		verdict     result.Verdict
		exitCode    int
		isPredicted bool
	}{
		"failed":      {result.Fail, result.ExitMissed, true},
		"invalid":     {result.Invalid, result.ExitInvalid, false},
		"interrupted": {result.Pass, result.ExitInterrupted, false},
	} {
		r := failedRun()
		r.Verdict = tt.verdict
		r.Run.ExitCode = tt.exitCode

		advice.Give(t.Context(), model.Run{Result: r}, useThreeWorkers)

		if (r.Advice != nil) != tt.isPredicted {
			t.Errorf("%s: %+v", name, r.Advice)
		}
	}
}
