package validate_test

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
)

func TestShortening_Refusal(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scale             float64
		shortest, handler time.Duration
		want              string
	}{
		{0.001, 0, time.Second, ""},
		{0.002, 10 * time.Second, 0, ""},
		{0.001, 10 * time.Second, time.Millisecond, "not precise below 20.0 ms; the smallest usable value is 0.002"},
		{0.05, 10 * time.Second, 100 * time.Millisecond, ""},
		{0.05, 10 * time.Second, 101 * time.Millisecond, "5 times the handler's 101 ms; the smallest usable value is 0.06"},
		{0.5, time.Second, 190 * time.Millisecond, "too short for any scale"},
	} {
		got := (&validate.Shortening{Scale: c.scale, Shortest: c.shortest, Handler: c.handler}).Refusal().Message()
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestFindings_Shortening(t *testing.T) {
	t.Parallel()
	slow := []time.Duration{time.Second}
	for want, s := range map[string]validate.Shortening{
		"": {Shortened: 95, Bypassed: slow, BypassedCount: 5, Held: 200 * time.Millisecond},
		"a delay may have kept its length: unseen": {Shortened: 1, Missed: "unseen"},
		"no retry passed a delay queue":            {},
		"sent back 2 messages":                     {BypassedCount: 2},
		"shortened twice":                          {Shortened: 2, Shrinks: true},
		"the scale is too small":                   {Shortened: 1, Handler: time.Second},
		"about 6 of 100 retries":                   {Shortened: 94, Bypassed: slow, BypassedCount: 6},
		"for at least 201 ms":                      {Shortened: 1, Held: 201 * time.Millisecond},
	} {
		var f validate.Findings
		s.Scale, s.Shortest = 0.1, 10*time.Second
		got, all := f.WarnOfShortening(&s), f.All()
		if warned := len(all) == 1 && all[0].Code == result.CodeNotShortened; !strings.Contains(got, want) || warned != (want != "") {
			t.Errorf("got %q and %+v, want %q", got, all, want)
		}
	}
}
