package validate

import (
	"testing"

	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

func TestMessageVersions_namesTheTypeWithoutEffect(t *testing.T) {
	t.Parallel()
	m := &profile.Message{Body: "created.json", Versions: []profile.MessageVersion{{}, {Body: "paid.json"}, {Body: "unsent.json"}}}
	for applied, want := range map[int64]string{0: "", 1: "no message of message.versions.1 (paid.json) was seen to take effect", 2: ""} {
		truth := account.NewTruth(4)
		for seq := range applied {
			truth.Effects(seq, 1, 0)
		}
		var f Findings
		f.MessageVersions(m, truth, func(seq int64) int { return int(seq % 2) }, func(int64) bool { return false })
		got := ""
		for _, finding := range f.All() {
			got += finding.What
		}
		if got != want {
			t.Errorf("%d applied: %q, want %q", applied, got, want)
		}
	}
}
