package validate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
)

func TestUnexplainedParked(t *testing.T) {
	t.Parallel()
	const plainLoad = "load: {rate: 10, duration: 10s}\n"
	for name, row := range map[string]struct {
		keys          string
		invalid, shed int64
		want          int64
	}{
		"nothing explains it":    {keys: plainLoad, want: 10},
		"refusals do not":        {keys: plainLoad + "workers: {fail: {refused: 0.1}}", want: 10},
		"another threshold":      {keys: plainLoad + "thresholds: [messages.lost==0]", want: 10},
		"a fault":                {keys: plainLoad + "faults: [{kind: postgres.stop, from: 1s, for: 1s}]"},
		"a failure share":        {keys: plainLoad + "workers: {fail: {permanent: 0.1}}"},
		"a failing service":      {keys: plainLoad + "effect: {kind: http, service: {down: 0.1}}"},
		"an expectation":         {keys: plainLoad + "expect: {parked: 10}"},
		"a threshold":            {keys: plainLoad + "thresholds: [messages.parked<=20]"},
		"invalid messages":       {keys: plainLoad, invalid: 4, want: 4},
		"an unreadable schema":   {keys: "load: {rate: 10, duration: 10s, schemas: {v3: 0.1}}", want: 5},
		"a gap by shed messages": {keys: plainLoad, shed: 1, want: 8},
	} {
		m := &result.Messages{Offered: 100, Confirmed: 100 - row.shed, Parked: 9, Expired: 1, ParkedByReason: map[string]int64{"unknown-schema": 3, "version-missing": 2}}
		p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\n" + row.keys)}, nil))(t)
		CountValidParked(p, m, row.invalid)
		c := CheckRun(&result.Result{Messages: *m}, p).Named(result.CheckParking)
		if failed := c.Status == result.CheckFail; failed != (row.want > 0) || (failed && !strings.HasPrefix(c.Evidence, fmt.Sprint(row.want, " valid"))) {
			t.Errorf("%s: %+v, want %d unexplained", name, c, row.want)
		}
	}
}

func TestPoison(t *testing.T) {
	t.Parallel()
	kindOf := func(seq int64) string { return map[int64]string{1: "bad-json"}[seq] }
	for name, row := range map[string]struct {
		parked, countsEffects bool
		want                  result.CheckStatus
	}{
		"parked":                   {true, false, result.CheckPass},
		"applied":                  {false, true, result.CheckFail},
		"only recorded as handled": {false, false, result.CheckUnknown},
	} {
		res, p := serviceRun()
		res.Messages.ParkedByReason = map[string]int64{}
		if !row.countsEffects {
			p.Service.Done.Effects, res.Messages.WithoutEffect = "", nil
		}
		truth := account.NewTruth(2)
		truth.Effects(0, 1, 0)
		if row.parked {
			truth.Stored(1, account.InParking)
		} else {
			truth.Effects(1, 1, 0)
		}
		var f Findings
		f.Poison(kindOf, truth, &account.Account{Offered: 2}, res, p)
		f.Conclude(res, p, false, false)
		c := res.Checks.Named(result.CheckPoison)
		if c.Status != row.want || (res.Verdict == result.Fail) != (row.want == result.CheckFail) || (res.Messages.ParkedByReason["bad-json"] == 1) != row.parked {
			t.Errorf("%s: %s with %+v and the reasons %v", name, res.Verdict, c, res.Messages.ParkedByReason)
		}
	}
}

func TestDiscards_neverExcuseValidMessage(t *testing.T) {
	t.Parallel()
	const valid, acked, givenUp, parked = 0, 1, 2, 3
	for name, row := range map[string]struct {
		stated            *bool
		ignored, warnedOf []int64
	}{
		"unset": {nil, []int64{givenUp}, []int64{givenUp}},
		"true":  {new(true), []int64{acked, givenUp}, nil},
		"false": {new(false), nil, nil},
	} {
		p := &profile.Profile{Service: profile.UserService{DiscardsInvalid: row.stated}, Load: profile.Load{Bad: []profile.Bad{{Kind: "bad-json"}}}}
		truth := account.NewTruth(9)
		truth.Stored(parked, account.InParking)
		d := Discards{Profile: p, IsBad: func(seq int64) bool { return seq != valid }, GaveUp: func(seq int64) bool { return seq != acked }}
		warnedOf := d.Mark(4, truth)
		ignored := slices.DeleteFunc([]int64{valid, acked, givenUp, parked, 4}, func(seq int64) bool { return !truth.Handled(seq) })
		if !slices.Equal(ignored, row.ignored) || !slices.Equal(warnedOf, row.warnedOf) {
			t.Errorf("%s: ignored %v, and warned of %v", name, ignored, warnedOf)
		}
	}
}
