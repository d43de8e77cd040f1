package workload

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

func TestSuggestHTTPSettings(t *testing.T) {
	t.Parallel()
	allParked, someQueued := result.Messages{Parked: 9}, result.Messages{Applied: 7, QueuedAtEnd: 2, RetriesScheduled: 4}
	for name, tt := range map[string]struct {
		change   func(*profile.Effect)
		messages result.Messages
		want     string
	}{
		"no call succeeded":           {nil, allParked, "effect-key-format"},
		"the key is bare already":     {func(e *profile.Effect) { e.KeyFormat = profile.KeyBare }, allParked, ""},
		"no key is sent":              {func(e *profile.Effect) { e.Key = false }, allParked, ""},
		"retries did not end":         {nil, someQueued, "effect-conflict"},
		"409 is a refusal already":    {func(e *profile.Effect) { e.Conflict = profile.ConflictRefused }, someQueued, ""},
		"handlers make no calls":      {func(e *profile.Effect) { e.Via = profile.ViaIntent }, someQueued, ""},
		"all retries succeeded":       {nil, result.Messages{Applied: 9, RetriesScheduled: 4}, ""},
		"some parked without a retry": {nil, result.Messages{Applied: 7, Parked: 2}, ""},
	} {
		e := profile.Effect{Kind: profile.EffectHTTP, URL: "http://localhost", Key: true, KeyFormat: profile.KeyQuoted, Conflict: profile.ConflictBusy}
		if tt.change != nil {
			tt.change(&e)
		}
		var findings validate.Findings
		suggestHTTPSettings(&e, &tt.messages, &findings)
		var codes []string
		for _, f := range findings.All() {
			codes = append(codes, f.Code)
		}
		if got := strings.Join(codes, " "); got != tt.want {
			t.Errorf("%s: findings %q, want %q", name, got, tt.want)
		}
	}
}
