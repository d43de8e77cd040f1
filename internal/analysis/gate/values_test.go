package gate_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/values"
)

// gatedValue gates a change of a value whose third pair has a proof.
func gatedValue(t *testing.T, proof values.Proof, trailers ...gate.Trailer) *gate.Report {
	t.Helper()
	pairs := 0
	g := gate.Gate{Allowances: trailers, AcceptFor: []string{"never a value"}}
	g.CompareValues = func(_, _ *result.Result, _ map[string]string) (values.Findings, error) {
		change := values.Change{Name: "scans.data/depot", Proof: values.Suspected, Rows: 5, Of: 55, Example: "a private row"}
		if pairs++; pairs >= 3 {
			change.Proof = proof
		}
		return values.Findings{Compared: []string{"scans"}, Changed: []values.Change{change}}, nil
	}
	r := must.Get(gated(t, g, func(s compare.Step, r *result.Result) error {
		r.Run.Seed = s.Seed
		return nil
	}))(t)
	r.Base = "main"
	return r
}

func TestValues_onlyTheTerminalShowsARow(t *testing.T) {
	t.Parallel()
	r := gatedValue(t, values.Proven)
	if runs := r.Comparison.AllB; len(runs) != 3 || runs[0].Run.Seed != runs[2].Run.Seed {
		t.Errorf("%d pairs, want 3 with one seed", len(runs))
	}
	var files strings.Builder
	files.WriteString(markdownOf(r))
	must.Do(t, report.GateJUnit(&files, r))
	must.Do(t, json.NewEncoder(&files).Encode(answerOf(r)))
	screen := fmt.Sprint(fullTextOf(r), r.ChangedRows())
	for _, want := range []string{"changed values; scans.data/depot has changed in 5 of 55 rows", "Spillway-Allow: value scans.data/depot; REASON", "service.writes.ignore"} {
		if !strings.Contains(screen, want) || !strings.Contains(files.String(), want) {
			t.Errorf("%q is missing:\n%s\n%s", want, screen, files.String())
		}
	}
	if !strings.Contains(screen, "private") || strings.Contains(files.String(), "private") {
		t.Errorf("the row is in the wrong place:\n%s\n%s", screen, files.String())
	}
}

func TestValues_aTrailerAcceptsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	for trailer, want := range map[gate.Trailer]gate.Status{
		{Value: "value scans.data/depot; longer by 2"}: gate.Pass,
		{Value: "value scans.data"}:                    gate.Pass,
		{Value: "value scans.data/dep; a prefix"}:      gate.Fail,
		{Value: "value scans; its rows"}:               gate.Fail,
		{Value: "table scans by 100%"}:                 gate.Fail,
		{Value: "value scans.data", Malformed: true}:   gate.Fail,
	} {
		if r := gatedValue(t, values.Proven, trailer); r.Status != want || (len(r.IgnoredTrailers()) == 1) != (want == gate.Fail) {
			t.Errorf("%v: %s, ignored %q", trailer, headlineOf(r), r.IgnoredTrailers())
		}
	}
}

func TestValues_withoutProof(t *testing.T) {
	t.Parallel()
	if r := gatedValue(t, values.Reordered); r.Status != gate.Pass || !strings.Contains(headlineOf(r), "value scans.data/depot not checked") {
		t.Error(headlineOf(r))
	}
	r := gatedValue(t, values.Suspected)
	if r.UndecidedPasses = true; r.Status != gate.Undecided || r.AllowsMerge() {
		t.Error(headlineOf(r))
	}
}

func TestValues_anEarlyFailureWaitsForThem(t *testing.T) {
	t.Parallel()
	proofs := []values.Proof{values.Suspected, values.Suspected, values.Proven}
	g := gate.Gate{CompareValues: func(_, _ *result.Result, _ map[string]string) (values.Findings, error) {
		found := values.Findings{Changed: []values.Change{{Name: "scans.depot", Proof: proofs[0]}}}
		proofs = proofs[1:]
		return found, nil
	}}
	r := must.Get(gated(t, g, func(s compare.Step, r *result.Result) error {
		if s.Side == compare.B {
			r.Work.CommitsPerMessage = new(2.0)
		}
		return nil
	}))(t)
	if r.Base = "main"; len(printedTrailers(r)) != 2 {
		t.Errorf("the trailers are %q, want those of the cost and the value", printedTrailers(r))
	}
}

func TestValues_neverOfferToIgnoreAnEffect(t *testing.T) {
	t.Parallel()
	for change, offersIgnore := range map[values.Change]bool{{}: true, {IsEffect: true}: false, {IsGone: true}: false} {
		change.Name = "accounts.owed"
		change.Proof = values.Proven
		g := gate.Gate{CompareValues: func(_, _ *result.Result, _ map[string]string) (values.Findings, error) {
			return values.Findings{Changed: []values.Change{change}}, nil
		}}
		_, fix, _ := strings.Cut(notesOf(must.Get(gated(t, g, nil))(t)), "fix: ")
		if !strings.HasPrefix(fix, "restore it") || strings.Contains(fix, "service.writes.ignore") != offersIgnore {
			t.Errorf("%+v: %s", change, fix)
		}
	}
}
