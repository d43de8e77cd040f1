package result

import (
	"math"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	const met, missed, unknown = "met", "missed", "undecided"
	for name, row := range map[string]struct {
		figure                Figure
		below, exactly, above string // the outcomes of <2s, ==2s and >2s
	}{
		"no value":                   {Exactly(nil), unknown, unknown, unknown},
		"a lower value":              {Exactly(new(1.0)), met, missed, missed},
		"the limit":                  {Exactly(new(2.0)), missed, met, missed},
		"bounds below the limit":     {Between(0, 1, ByUnfinished), met, missed, missed},
		"bounds around the limit":    {Between(1, 3, ByUnfinished), unknown, unknown, unknown},
		"a lower bound at the limit": {AtLeast(2, ByUnfinished), missed, unknown, unknown},
		"a lower bound above it":     {AtLeast(3, ByUnfinished), missed, missed, met},
		"never":                      {AtLeast(math.Inf(1), ByUnfinished), missed, missed, met},
	} {
		for text, want := range map[string]string{"p99<2s": row.below, "p99==2s": row.exactly, "p99>2s": row.above} {
			if got := Judge(must.Get(profile.ParseThreshold(text))(t), row.figure).Status(); got != want {
				t.Errorf("%s: %s is %s, want %s", name, text, got, want)
			}
		}
	}
}
