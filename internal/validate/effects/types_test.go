package effects

import "testing"

func TestJudge_typesWithoutEffects(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		run  effectsRun
		want string
	}{
		"only the second type has mails":  {effectsRun{mails: "- a a", inbox: true, perMessage: 1}, ""},
		"one of that type lacks its mail": {effectsRun{mails: "- a -", inbox: true, perMessage: 1}, "1 missing, 1 without, claimed-without-effect"},
		"one of that type has two":        {effectsRun{mails: "- a aa", inbox: true, perMessage: 1}, "1 doubled, not-idempotent"},
		"nothing shows the first type":    {effectsRun{mails: "- a a", perMessage: 1}, "1 unaudited"},
	} {
		row.run.typeOf = func(seq int64) int { return int(min(seq, 1)) }
		if got := row.run.judge(); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}
