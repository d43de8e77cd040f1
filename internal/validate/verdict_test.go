package validate

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

func TestDecide_mostSevereFindingWins(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		found       func(f *Findings)
		interrupted bool
		verdict     result.Verdict
		code        int
		codes       []string // in order
	}{
		"nothing was found": {func(*Findings) {}, false, result.Pass, result.ExitPass, nil},
		"a warning decides nothing": {func(f *Findings) {
			f.Warn("a", "")
			f.Info("b", "")
		}, false, result.Pass, result.ExitPass, []string{"a", "b"}},
		"a good run was interrupted":          {func(f *Findings) { f.Warn("a", "") }, true, result.Interrupted, result.ExitInterrupted, []string{"a"}},
		"an invalid run was interrupted":      {func(f *Findings) { f.Missed("a", ""); f.Invalid("b", "") }, true, result.Interrupted, result.ExitInterrupted, []string{"b", "a"}},
		"a threshold is missed":               {func(f *Findings) { f.Missed("a", "") }, true, result.Fail, result.ExitMissed, []string{"a"}},
		"invalid outranks a missed threshold": {func(f *Findings) { f.Missed("a", ""); f.Invalid("b", "") }, false, result.Invalid, result.ExitInvalid, []string{"b", "a"}},
		"a lost message outranks everything":  {func(f *Findings) { f.Warn("a", ""); f.Invalid("b", ""); f.Broken("c", "") }, true, result.Fail, result.ExitBroken, []string{"c", "b", "a"}},
		"the machine was busy":                {func(f *Findings) { f.HostIssue("a", "") }, false, result.Invalid, result.ExitInvalid, []string{"a"}},
		"the machine may be busy": {func(f *Findings) {
			f.BusyMachine = true
			f.HostIssue("a", "")
		}, false, result.Pass, result.ExitPass, []string{"a"}},
	} {
		f, res := &Findings{}, &result.Result{}
		row.found(f)
		f.Decide(res, row.interrupted)
		var codes []string
		for _, found := range res.Findings {
			codes = append(codes, found.Code)
		}
		if res.Verdict != row.verdict || res.Run.ExitCode != row.code || !slices.Equal(codes, row.codes) || res.Findings == nil {
			t.Errorf("%s: %s, exit %d, findings %v; want %s, %d, %v", name, res.Verdict, res.Run.ExitCode, codes, row.verdict, row.code, row.codes)
		}
	}
}

func TestExpectations(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		expect profile.Expect
		found  result.Messages
		broken string
	}{
		"nothing shed, queued or short is as expected":   {profile.Expect{Shed: new(int64(0)), Queued: new(int64(0)), ConfirmedShortage: new(int64(0))}, result.Messages{Offered: 5, Confirmed: 5}, ""},
		"one shed is too many":                           {profile.Expect{Shed: new(int64(0))}, result.Messages{Shed: 1}, "shed is 1, expected at most 0"},
		"any lifts the check":                            {profile.Expect{}, result.Messages{Shed: 9, QueuedAtEnd: 9, Parked: 9, Offered: 9}, ""},
		"parked is exact: fewer are as wrong as more":    {profile.Expect{Parked: new(int64(3))}, result.Messages{Parked: 2}, "parked is 2, expected exactly 3"},
		"what was not confirmed is a shortage":           {profile.Expect{ConfirmedShortage: new(int64(1))}, result.Messages{Offered: 10, Confirmed: 8}, "offered - confirmed is 2, expected at most 1"},
		"what is left in the queues at the end is named": {profile.Expect{Queued: new(int64(4))}, result.Messages{QueuedAtEnd: 5}, "queued_at_end is 5, expected at most 4"},
	} {
		broken := ""
		var f Findings
		f.Check(&result.Result{Messages: tt.found}, &profile.Profile{Expect: tt.expect})
		for _, found := range f.All() {
			broken += found.Message()
		}
		if broken != tt.broken {
			t.Errorf("%s: broken %q, want %q", name, broken, tt.broken)
		}
	}
}

func TestCause_doesNotAffectVerdict(t *testing.T) {
	t.Parallel()
	var f Findings
	var res result.Result
	f.Warn("w", "a remark")
	f.Cause(result.CodeRequeueLoop, "a loop")
	f.Missed(result.CodeExpectation, "queued")
	f.Decide(&res, false)
	if res.Run.ExitCode != result.ExitMissed || describe.FirstError(&res) != "queued" || res.Findings[1].Code != result.CodeRequeueLoop {
		t.Errorf("exit %d with %v, want 3, and the cause between error and warning", res.Run.ExitCode, res.Findings)
	}
}

func TestExpectations_nameQueues(t *testing.T) {
	t.Parallel()
	var f Findings
	res := result.Result{Messages: result.Messages{QueuedAtEnd: 3, Queues: []result.QueueAtEnd{{Name: "orders", Role: result.RoleWork, Messages: 3}}}}
	f.Check(&res, &profile.Profile{Expect: profile.Expect{Queued: new(int64)}})
	f.AddDetail(result.CodeExpectation, "!")
	if got, want := f.All()[0].Message(), "queued_at_end is 3, expected at most 0; 3 in orders (work); !"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheck_unknownDecidesOnlyWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	service := profile.UserService{Queue: "work", Command: []string{"service"}, Done: profile.Done{SQL: "select"}}
	for name, row := range map[string]struct {
		thresholds []string
		queued     int64
		drain      *result.Drain
		want       int
	}{
		"duplicates are unknown":         {want: result.ExitPass},
		"and decide no threshold":        {thresholds: []string{"messages.duplicate_effects==0"}, want: result.ExitInvalid},
		"messages are left":              {queued: 3, drain: &result.Drain{}, want: result.ExitMissed},
		"the broker still withheld them": {queued: 3, drain: &result.Drain{Timer: "the ack wait", NeededSeconds: new(47.0)}, want: result.ExitInvalid},
	} {
		var f Findings
		res := &result.Result{Observed: result.SeeEffects, Drain: row.drain, Messages: result.Messages{QueuedAtEnd: row.queued}}
		result.OmitUnobserved(res)
		f.Check(res, &profile.Profile{Service: service, Thresholds: row.thresholds, Expect: profile.Expect{Queued: new(int64)}})
		if f.Decide(res, false); res.Run.ExitCode != row.want || (row.drain.TooShort() && !strings.Contains(describe.FirstError(res), "47s or more")) {
			t.Errorf("%s: exit %d with %v, want %d", name, res.Run.ExitCode, res.Findings, row.want)
		}
	}
}
