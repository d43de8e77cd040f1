package validate

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate/account"
)

// Each rule has a row at its limit, and one beyond it.
func TestFindings_ofEvidence(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	one := &profile.Expect{Lost: 1, DuplicateEffects: 1, MissingEffects: 1}
	lost := func(n int64) *account.Account {
		return &account.Account{Offered: n, Confirmed: n, Publishes: n, Lost: n}
	}
	versions := func(handled, stored int64) *Versions {
		v := &Versions{}
		v.Handled.Set(7, handled)
		v.Stored.Set(7, stored+1)
		return v
	}
	progress := func(done, inRetry int64) func(*Findings) {
		return func(f *Findings) {
			f.Progress(Progress{Span: time.Minute, Offered: 1000, Done: done, InRetry: inRetry}, &result.Result{}, &profile.Profile{})
		}
	}
	fault := func(fault Fault) func(*Findings) { return func(f *Findings) { f.Faults([]Fault{fault}, nil, 1) } }
	for name, row := range map[string]struct {
		judge func(*Findings)
		exit  int
		codes string
	}{
		"an allowed loss":            {func(f *Findings) { f.Account(lost(1), one) }, 0, ""},
		"one loss more":              {func(f *Findings) { f.Account(lost(2), one) }, 4, "lost"},
		"an unbalanced account":      {func(f *Findings) { f.Account(&account.Account{Offered: 1}, one) }, 5, "account"},
		"a sound relay":              {func(f *Findings) { f.Relay(&result.Relay{}) }, 0, ""},
		"a skipped row":              {func(f *Findings) { f.Relay(&result.Relay{Skipped: 1}) }, 4, "rows-skipped"},
		"a refusal without an event": {func(f *Findings) { f.RefusalEvents(&account.EventsAccount{Refused: 1}) }, 4, "events-mismatch"},
		"allowed remote effects":     {func(f *Findings) { f.RemoteEffects(&result.Service{Duplicates: 1, Missing: 1}, one) }, 0, ""},
		"one more of each":           {func(f *Findings) { f.RemoteEffects(&result.Service{Duplicates: 2, Missing: 2}, one) }, 4, "remote-duplicates remote-missing"},
		"disorder without a policy":  {func(f *Findings) { f.Order(&account.Order{Backwards: 1}, profile.OrderNone, nil) }, 0, "order"},
		"disorder beyond a limit":    {func(f *Findings) { f.Order(&account.Order{Backwards: 1}, profile.OrderNone, new(int64)) }, 4, "order-violations"},
		"the newest version":         {func(f *Findings) { f.Versions(versions(3, 3), nil) }, 0, ""},
		"an old version":             {func(f *Findings) { f.Versions(versions(3, 2), nil) }, 4, "order-violations"},
		"an allowed old version":     {func(f *Findings) { f.Versions(versions(3, 2), new(int64(1))) }, 0, ""},
		"no stored version":          {func(f *Findings) { f.Versions(versions(3, -1), nil) }, 0, "no-known-order"},

		"a tenth behind":  {progress(800, 100), 0, ""},
		"further behind":  {progress(800, 99), 0, "fell-behind"},
		"a whole backlog": {func(f *Findings) { f.Backlog(9, &profile.Load{Backlog: 9}) }, 0, ""},
		"a short backlog": {func(f *Findings) { f.Backlog(8, &profile.Load{Backlog: 9}) }, 5, "backlog-incomplete"},
		"enough samples":  {func(f *Findings) { f.Samples("confirm", 100, &profile.Load{Rate: 1}) }, 0, ""},
		"too few samples": {func(f *Findings) { f.Samples("confirm", 99, &profile.Load{Rate: 1}) }, 0, "too-few-samples"},
		"no sample":       {func(f *Findings) { f.Samples("confirm", 0, &profile.Load{Rate: 1}) }, 5, "too-few-samples"},

		"a fault that hit":              {fault(Fault{HadEffect: true, Unobserved: true}), 0, ""},
		"a fault that failed":           {fault(Fault{HadEffect: true, Err: errors.New("no")}), 5, "fault-failed"},
		"a fault that missed":           {fault(Fault{}), 5, "fault-without-mark"},
		"a truncated fault":             {fault(Fault{Truncated: true}), 0, ""},
		"an unobserved fault":           {fault(Fault{Unobserved: true}), 0, "fault-unseen"},
		"a skipped and a missing fault": {func(f *Findings) { f.Faults(nil, []string{"a"}, 2) }, 5, "fault-missing fault-missing"},

		"a punctual generator":     {func(f *Findings) { f.Punctuality("", []time.Duration{10 * ms, 50 * ms}, new(0.01), ms) }, 0, ""},
		"a late median":            {func(f *Findings) { f.Punctuality("a", []time.Duration{11 * ms, 50 * ms}, nil, ms) }, 5, "generator-lagged"},
		"a late p99":               {func(f *Findings) { f.Punctuality("", []time.Duration{0, 51 * ms}, nil, ms) }, 5, "generator-lagged"},
		"a slow publisher":         {func(f *Findings) { f.Punctuality("", nil, new(0.011), ms) }, 5, "publisher-slow"},
		"a steady clock":           {func(f *Findings) { f.Clock(100*ms, 2000*ms) }, 0, ""},
		"a step and a stall":       {func(f *Findings) { f.Clock(-101*ms, 2001*ms) }, 5, "clock-stepped probe-gap"},
		"a near instance":          {func(f *Findings) { f.Instance("a", 9*ms, 100*ms, &result.Latency{P50: 0.1}) }, 0, ""},
		"a far instance":           {func(f *Findings) { f.Instance("a", 11*ms, 101*ms, &result.Latency{P50: 0.1}) }, 5, "clocks-apart events-late"},
		"a starved instance":       {func(f *Findings) { f.OfInstance("a", result.Finding{Code: result.CodeOwnCPU}) }, 5, "own-cpu"},
		"a warning of an instance": {func(f *Findings) { f.OfInstance("a", result.Finding{Code: result.CodeQuota}) }, 0, "quota"},
	} {
		var f Findings
		var res result.Result
		row.judge(&f)
		f.Decide(&res, false)
		var codes []string
		for _, found := range res.Findings {
			codes = append(codes, found.Code)
		}
		if res.Run.ExitCode != row.exit || strings.Join(codes, " ") != row.codes {
			t.Errorf("%s: exit code %d with %v, want %d with %q", name, res.Run.ExitCode, res.Findings, row.exit, row.codes)
		}
	}
}

func TestConclude_strictNeedsEveryCheck(t *testing.T) {
	t.Parallel()
	for strict, want := range map[bool]int{false: result.ExitPass, true: result.ExitInvalid} {
		res, p := serviceRun()
		res.Messages.OrderViolations = nil
		(&Findings{}).Conclude(res, p, false, strict)
		if res.Verdict != result.Pass || res.Run.ExitCode != want {
			t.Errorf("strict %t: %s with exit code %d, want a pass with %d", strict, res.Verdict, res.Run.ExitCode, want)
		}
	}
}

func TestProgress_callsRefusedRequestsNoBacklog(t *testing.T) {
	t.Parallel()
	res := &result.Result{Verdict: result.Pass, Messages: result.Messages{Offered: 1200}, Requests: &result.Requests{Published: 712, NotTaken: 488}}
	var f Findings
	f.Progress(Progress{Span: 12 * time.Second, Offered: 1200, Done: 708}, res, &profile.Profile{})
	f.Conclude(res, &profile.Profile{}, false, false)
	warning, _ := res.FindingMessage(result.CodeFellBehind)
	if want := "100 requests/s were offered, but only 59 were processed each second during the load: 488 were not taken"; warning != want {
		t.Errorf("got %q, want %q", warning, want)
	}
	if got, want := describe.AccountSentence(res), "every one of 1,200 requests is accounted for, but the service did not take 488"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
