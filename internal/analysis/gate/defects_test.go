package gate_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func warn(r *result.Result, code, text string) {
	r.Findings = append(r.Findings, result.Finding{Severity: result.Warning, Code: code, What: text})
}

// inEveryFormat requires a text on the screen, and in the answer, Markdown and JUnit.
func inEveryFormat(t *testing.T, r *gate.Report, want string) {
	t.Helper()
	for _, text := range []string{
		screenOf(r), fullTextOf(r), markdownOf(r), golden.Rendered(t, report.GateJUnit, r),
	} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	must.Do(t, report.GateBenchmarks(io.Discard, r))
}

func TestGate_judgesNewDiagnoses(t *testing.T) {
	t.Parallel()
	candidate := func(s compare.Step) bool { return s.Side == compare.B }
	for name, row := range map[string]struct {
		code   string
		has    func(compare.Step) bool
		also   func(compare.Step, *result.Result)
		status gate.Status
		shown  bool
	}{
		"auto-ack":           {code: result.CodeAutoAck, has: candidate, status: gate.Fail, shown: true},
		"ack before commit":  {code: result.CodeAckBeforeCommit, has: candidate, status: gate.Fail, shown: true},
		"ack before confirm": {code: result.CodeAckBeforeConfirm, has: candidate, status: gate.Fail, shown: true},
		"another diagnosis":  {code: result.CodeUnlimitedPrefetch, has: candidate, status: gate.Pass, shown: true},
		"in some runs":       {code: result.CodeAckBeforeCommit, has: func(s compare.Step) bool { return candidate(s) && s.Pair != 2 }, status: gate.Pass, shown: true},
		"once in the base":   {code: result.CodeAckBeforeCommit, has: func(s compare.Step) bool { return candidate(s) || s.Pair == 4 }, status: gate.Pass},
		"in invalid runs": {code: result.CodeAutoAck, has: candidate, status: gate.Fail, shown: true, also: func(s compare.Step, r *result.Result) {
			if candidate(s) {
				r.Verdict = result.Invalid
			}
		}},
		"base of another release": {code: result.CodeAutoAck, has: candidate, status: gate.Pass, shown: true, also: func(s compare.Step, r *result.Result) { r.Run.Revision = s.Side }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := must.Get(gated(t, gate.Gate{AcceptFor: []string{"a trailer"}}, func(s compare.Step, r *result.Result) error {
				if row.has(s) {
					warn(r, row.code, "the evidence")
				}
				if row.also != nil {
					row.also(s, r)
				}
				return nil
			}))(t)
			if r.Status != row.status || len(r.Comparison.AllB) != 4 {
				t.Errorf("%s after %d pairs, want %s: %s", r.Status, len(r.Comparison.AllB), row.status, headlineOf(r))
			}
			if row.shown {
				inEveryFormat(t, r, "the evidence (in ")
			}
		})
	}
}

func TestGate_failsACandidateThatDoesNotWork(t *testing.T) {
	t.Parallel()
	exits := func(r *result.Result, status int) {
		r.Service.Exits = []result.ServiceExit{{Process: "1", Status: &status}}
		warn(r, result.CodeServiceEnded, "process 1 has exited")
	}
	for name, row := range map[string]struct {
		change func(compare.Step, *result.Result) error
		status gate.Status
		pairs  int
		text   string
	}{
		"completes nothing": {func(_ compare.Step, r *result.Result) error { r.Messages.Applied = 0; return nil }, gate.Fail, 1, "completed no message"},
		"commits nothing": {func(_ compare.Step, r *result.Result) error {
			r.Messages.Applied, r.NotMeasured, r.Service.Commits = 0, []string{"messages.applied"}, &result.Commits{}
			return nil
		}, gate.Fail, 1, "completed no message"},
		"crashes": {func(_ compare.Step, r *result.Result) error { exits(r, 1); return nil }, gate.Fail, 2, "crashed (in 2 of 2 runs"},
		"crashes once": {func(s compare.Step, r *result.Result) error {
			if s.Pair == 1 {
				exits(r, 1)
			}
			return nil
		}, gate.Pass, 10, "crashed (in 1 of 10 runs"},
		"restarts regularly": {func(_ compare.Step, r *result.Result) error { exits(r, 0); return nil }, gate.Pass, 4, ""},
		"exits in a fault": {func(_ compare.Step, r *result.Result) error {
			r.Faults = []result.Fault{{}}
			exits(r, 1)
			return nil
		}, gate.Pass, 4, ""},
		"does not start": {func(compare.Step, *result.Result) error { return &gate.StartError{Cause: "no tax rate", Err: io.EOF} }, gate.Fail, 0, "does not start"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := gate.Gate{LoggedError: func(*result.Result) string { return "no tax rate" }}
			r := must.Get(gated(t, g, func(s compare.Step, r *result.Result) error {
				if s.Side == compare.A {
					return nil
				}
				return row.change(s, r)
			}))(t)
			if r.Status != row.status || len(r.Comparison.AllB) != row.pairs || !strings.Contains(headlineOf(r), row.text) {
				t.Errorf("%s after %d pairs, want %s after %d: %s", r.Status, len(r.Comparison.AllB), row.status, row.pairs, headlineOf(r))
			}
			if row.status == gate.Fail {
				inEveryFormat(t, r, "no tax rate")
			}
		})
	}
}

func TestGate_blamesNoCandidateForABrokenBaseline(t *testing.T) {
	t.Parallel()
	if r, err := gated(t, gate.Gate{}, func(compare.Step, *result.Result) error { return &gate.StartError{Err: io.EOF} }); !errors.Is(err, io.EOF) {
		t.Errorf("neither side starts: %v, %v", r, err)
	}
	r := must.Get(gated(t, gate.Gate{}, func(_ compare.Step, r *result.Result) error { r.Messages.Applied = 0; return nil }))(t)
	if r.HasDefect() {
		t.Errorf("neither side works: %s", headlineOf(r))
	}
}

func TestGate_stopsAtOnceIfNoMessageReachesTheCandidate(t *testing.T) {
	t.Parallel()
	r := must.Get(gated(t, gate.Gate{}, func(s compare.Step, r *result.Result) error {
		if s.Side == compare.B {
			r.Verdict, r.Messages.Applied, r.Messages.Returned = result.Invalid, 0, r.Messages.Offered
		}
		return nil
	}))(t)
	if r.Status != gate.Invalid || len(r.Comparison.AllB) != 1 || !strings.Contains(headlineOf(r), gate.Unreached) {
		t.Errorf("after %d pairs: %s", len(r.Comparison.AllB), headlineOf(r))
	}
}
