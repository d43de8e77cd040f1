package trial

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestJudgeRaces(t *testing.T) {
	t.Parallel()
	run := func(s result.UserService) *result.Result {
		return &result.Result{Service: &s, Checks: result.Checks{{Name: result.CheckDuplicates, Status: result.CheckPass}}}
	}
	shared := run(result.UserService{SharedWork: true})
	for name, row := range map[string]struct {
		status   Status
		res      *result.Result
		want     result.CheckStatus
		warnings int
	}{
		"both work":                   {Pass, shared, result.CheckPass, 0},
		"they race":                   {Fail, shared, result.CheckNotApplicable, 1},
		"a write differs":             {Inconclusive, shared, result.CheckUnknown, 0},
		"one stands by":               {Pass, run(result.UserService{}), result.CheckUnknown, 0},
		"its port is taken":           {Inconclusive, nil, result.CheckUnknown, 0},
		"both migrate, and one exits": {Fail, run(result.UserService{Exits: []result.ServiceExit{{Process: "2", Status: new(1)}}}), result.CheckUnknown, 0},
	} {
		c, warnings := JudgeRaces(row.status, "", row.res)
		if c.Status != row.want || len(warnings) != row.warnings || (c.Status != result.CheckPass && !strings.Contains(c.Evidence, "service.count")) {
			t.Errorf("%s: %+v, %+v", name, c, warnings)
		}
	}
}

func TestJudgeRaces_namesErrorAndFixOfClash(t *testing.T) {
	t.Parallel()
	clashed := &result.Result{
		Service:  &result.UserService{Exits: []result.ServiceExit{{Process: "2", Status: new(1)}}},
		Findings: []result.Finding{{Code: result.CodeServiceEnded, What: "RESOURCE_LOCKED"}},
	}
	c, _ := JudgeRaces(Pass, "", clashed)
	if c.Finding.Why != "RESOURCE_LOCKED" || !strings.Contains(c.Finding.Fix, "{{instance}}") || strings.Contains(c.Finding.Fix, "service.count: 2") {
		t.Errorf("%+v", c)
	}
}

func TestCheckOtherPaths(t *testing.T) {
	t.Parallel()
	res := &result.Result{Faults: []result.Fault{{Kind: "service.deadlock"}}}
	if checks := (&Trial{Result: res}).checkOtherPaths(); checks != nil {
		t.Errorf("after a full hit: %+v", checks)
	}
	res.Faults[0].NotMet = strings.Fields("a b c d e f")
	const want = "service.deadlock was not seen to hit a, nor b, nor c, nor d, nor 2 more, up to f"
	if c := (&Trial{Result: res}).checkOtherPaths()[0]; c.Status != result.CheckUnknown || c.Evidence != want {
		t.Errorf("after a partial hit: %+v", c)
	}
}
