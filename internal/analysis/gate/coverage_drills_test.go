package gate_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// gatedPublisher gates a consumer that publishes events. ids has what each side's drills see of their ids.
func gatedPublisher(t *testing.T, hasDeadLetters bool, ids map[string]*result.EventIDs) (r *gate.Report, drilled []string) {
	t.Helper()
	run := func(_ context.Context, side string, names []string) (all []gate.DrillOutcome, _ error) {
		drilled = append(drilled, names...)
		for _, name := range names {
			hit := result.Checks{{Name: result.CheckFault, Status: result.CheckPass}}
			all = append(all, gate.DrillOutcome{Name: name, Status: trial.Pass, Checks: hit, Messages: &result.Messages{Offered: 100}, EventIDs: ids[side]})
		}
		return all, nil
	}
	g := gate.Gate{Drills: gate.Drills{Names: []string{trial.DuplicateDelivery}, AddsPoison: true, Run: run}}
	r = must.Get(gated(t, g, func(step compare.Step, r *result.Result) error {
		r.Service.Path = &result.MessagePath{DeadLetters: hasDeadLetters && step.Side == compare.A}
		r.Service.Publishes = []result.ServicePublishes{{Exchange: "shop", Published: 100}}
		return nil
	}))(t)
	return r, drilled
}

func TestDrills_sendInvalidMessagesOrNameThem(t *testing.T) {
	t.Parallel()
	for _, hasDeadLetters := range []bool{false, true} {
		r, drilled := gatedPublisher(t, hasDeadLetters, nil)
		if slices.Contains(drilled, trial.PoisonMessage) != hasDeadLetters || slices.Contains(r.Unchecked(), "invalid messages") == hasDeadLetters {
			t.Errorf("dead letters: %t; after %v: %s", hasDeadLetters, drilled, headlineOf(r))
		}
	}
}

func TestDrills_compareTheIDsOfRepeatedEvents(t *testing.T) {
	t.Parallel()
	stable, random := &result.EventIDs{Kept: 20}, &result.EventIDs{Changed: 20}
	for name, row := range map[string]struct {
		was, now *result.EventIDs
		status   gate.Status
		says     string
	}{
		"stable":           {stable, stable, gate.Pass, "and invalid messages not checked"},
		"no longer":        {stable, random, gate.Fail, "the candidate gives a new id to 20 repeated events, and the baseline none"},
		"never":            {random, random, gate.Pass, "and invalid messages not checked"},
		"without a repeat": {nil, nil, gate.Pass, "and event ids not checked"},
	} {
		r, _ := gatedPublisher(t, false, map[string]*result.EventIDs{compare.A: row.was, compare.B: row.now})
		if r.Status != row.status || !strings.Contains(headlineOf(r), row.says) {
			t.Errorf("%s: %s", name, headlineOf(r))
		}
	}
}

func TestGate_namesWhatIsOutOfScope(t *testing.T) {
	t.Parallel()
	notChecked := func(r *gate.Report) string {
		r.NoteOutOfScope([]string{trial.SteadyLoad, trial.DuplicateDelivery, trial.DatabaseOutage, "broker-restart"})
		crowded := documentOf(r)
		crowded.Section("").Note(document.Essential, "Fix", strings.Repeat("word ", 280))
		return strings.Join(strings.Fields(document.Terminal{}.Screen(crowded)), " ")
	}
	r, _ := gatedPublisher(t, false, nil)
	if text := notChecked(r); !strings.Contains(text, "omitted drills (database-outage, broker-restart); tables and events (only the totals") || strings.Contains(text, "RPC") {
		t.Errorf("without outcomes: %s", text)
	}

	r = gatedHandlers(t, 1, bills, bills, nil)
	r.Comparison.B.Runs[0].Profile = []byte(`{"service": {"queue": "orders"}, "message": {"properties": {"reply_to": "answers"}}}`)
	if text := notChecked(r); !strings.Contains(text, "RPC replies") || strings.Contains(text, "totals") {
		t.Errorf("with outcomes and replies: %s", text)
	}
}
