package upgrade_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"spillway/internal/analysis/plan"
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
