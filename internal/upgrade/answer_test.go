package upgrade_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/drill"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestAnswer_completesOnlyThePlanOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	const stored = `"command": "plan", "retries": [{"attempts": 3}, {"attempts": 9}],
		"scenario": {"traffic": "a peak", "timeline": [{"current": {"backlog_messages": 70}}]}`
	read := func(text string) (p plan.Plan) {
		must.Do(t, json.Unmarshal(upgrade.Answer([]byte(text)), &p))
		return p
	}

	earlier := read(`{` + stored + `}`)
	want := &plan.Baseline{RetryRow: plan.RetryRow{Attempts: 3}, Timeline: []plan.State{{Backlog: 70}}}
	if !reflect.DeepEqual(earlier.Before, want) || len(earlier.Implied) != 1 || !earlier.Implied[0].OK {
		t.Errorf("before %+v, implied %+v; want the current settings, and that the plan keeps up", earlier.Before, earlier.Implied)
	}

	today := read(`{"before": {}, "implied": [{"text": "keep up", "ok": false}], ` + stored + `}`)
	if !reflect.DeepEqual(today.Before, &plan.Baseline{}) || today.Implied[0].OK {
		t.Errorf("before %+v, implied %+v; want them as stored", today.Before, today.Implied)
	}
}

func TestAnswer_splitsTheWarningOfADrill(t *testing.T) {
	t.Parallel()
	a := must.Get(drill.ReadAnswer(upgrade.Answer([]byte(`{"schema": "spillway.drills/1", "command": "drill", "context": {"a": {}},
		"drills": [{"name": "a", "status": "pass", "warnings": [{"severity": "warning", "code": "load", "message": "it is slow; wait"}]}]}`))))(t)

	want := []result.Finding{{Severity: result.Warning, Code: "load", What: "it is slow", Fix: "wait"}}
	if got := a.Drills[0].Warnings; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnswer_dropsOnlyTheStormRowThatAGateHid(t *testing.T) {
	t.Parallel()
	for outcome, rows := range map[gate.Status]int{gate.Info: 1, gate.Fail: 2} {
		stored := fmt.Appendf(nil, `{"command": "gate", "metrics": [{"metric": %q}, {"metric": %q, "outcome": %q}]}`,
			result.StormPath, result.UnsmoothedStormPath, outcome)

		var a gate.Answer
		must.Do(t, json.Unmarshal(upgrade.Answer(stored), &a))
		if len(a.Metrics) != rows {
			t.Errorf("%s: %+v, want %d rows", outcome, a.Metrics, rows)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(`null`))
	f.Add([]byte(`{"command": "gate", "headline": 1, "checks": [null, {}], "notes": ["a ("]}`))
	f.Add([]byte(`{"command": "search", "summary": null}`))
	f.Add([]byte(`{"command": "sweep", "cells": [{"retries": {"parked": 1}}, 7, {"notes": {}}]}`))
	f.Add([]byte(`{"command": "plan", "retries": [null], "scenario": []}`))
	f.Add([]byte(`{"command": "drill", "drills": [{"name": "a"}], "context": {"a": null}}`))
	f.Fuzz(func(t *testing.T, stored []byte) {
		once := upgrade.Answer(stored)
		if json.Valid(stored) && !json.Valid(once) {
			t.Errorf("%s became %s", stored, once)
		}
	})
}
