package drill_test

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/result"
	"spillway/profiles"
)

// missing returns a run that has missed the thresholds, and has no other error.
func missing(thresholds ...string) *result.Result {
	res := &result.Result{Verdict: result.Fail, Run: result.Run{ExitCode: result.ExitMissed}, Messages: result.Messages{Offered: 700}}
	for _, text := range thresholds {
		res.Thresholds = append(res.Thresholds, result.ThresholdOutcome{Expression: text, Observed: result.Number(1)})
		res.Findings = append(res.Findings, result.Finding{Severity: result.Error, Code: result.CodeThreshold})
	}
	return res
}

func TestNewResult_onlyLowerBoundsOfADrillAreInconclusive(t *testing.T) {
	t.Parallel()
	for _, name := range profiles.Drills() {
		for _, threshold := range builtInJob(t, name).Profile.Thresholds {
			res := missing(threshold)
			res.Profile = json.RawMessage(`{"broker": "` + builtInJob(t, name).Profile.Broker + `"}`)
			o := drill.NewResult(name, res, nil, 1)
			weak := o.Status == drill.Inconclusive && o.ExitCode == result.ExitInvalid && strings.HasSuffix(o.Line(), "too weak to test the workers: "+threshold+": observed 1")
			failed := o.Status == drill.Fail && o.ExitCode == result.ExitMissed
			if lowerBound := strings.Contains(threshold, ">"); weak != lowerBound || failed == lowerBound {
				t.Errorf("%s without %s is %s, exit code %d: %s", name, threshold, o.Status, o.ExitCode, o.Line())
			}
		}
	}
}

func TestNewResult_weakStimulusHidesNoFailure(t *testing.T) {
	t.Parallel()
	const retries = "messages.retries_scheduled>=100"
	for name, row := range map[string]struct {
		drill  string
		missed []string
		change func(*result.Result)
		want   drill.Status
	}{
		"a threshold of the user":       {"reorder-none", []string{retries, "rates.applied_per_second>=900"}, nil, drill.Fail},
		"a bound that the user raised":  {"reorder-none", []string{"messages.retries_scheduled>=5000"}, nil, drill.Fail},
		"a threshold about the workers": {"reorder-ignore-stale", []string{retries, "messages.order_violations==0"}, nil, drill.Fail},
		"a lost message": {"reorder-none", []string{retries}, func(r *result.Result) {
			r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: result.CodeLost})
		}, drill.Fail},
		"too few applied under the full load": {"contract-migration-mixed", []string{"messages.applied>=3800"}, func(r *result.Result) {
			r.Messages.Offered = 4200
		}, drill.Fail},
		"no recovery": {"db-outage-short", []string{"retry_storm.recovery_seconds>0"}, func(r *result.Result) {
			r.RetryStorm.Outcome = result.StormMetastable
		}, drill.Fail},
		"a service's drill of the same name": {"broker-restart", []string{"signals.reconnects>=3"}, func(r *result.Result) {
			r.Profile = json.RawMessage(`{"service": {"command": ["worker"], "queue": "work"}}`)
		}, drill.Fail},
		"a bound that was adapted to the broker": {"broker-restart", []string{"signals.reconnects>=1"}, func(r *result.Result) {
			r.Profile = json.RawMessage(`{"broker": "kafka"}`)
		}, drill.Inconclusive},
	} {
		res := missing(row.missed...)
		if row.change != nil {
			row.change(res)
		}
		if o := drill.NewResult(row.drill, res, nil, 1); o.Status != row.want {
			t.Errorf("%s: %s (%s), want %s", name, o.Status, o.Line(), row.want)
		}
	}
}
