package injector

import (
	"testing"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
)

type fixedCounts struct {
	Messages
	counts ledger.Counts
}

func (m fixedCounts) Counts() ledger.Counts { return m.counts }

func TestConfirmSilence_endsAtLastConfirm(t *testing.T) {
	t.Parallel()
	for confirmed, want := range map[int64]time.Duration{10: 3 * time.Second, 9: 59 * time.Second} {
		r := of(&profile.Profile{Load: profile.Load{Duration: 4 * time.Second}})
		r.Messages = fixedCounts{counts: ledger.Counts{Offered: 10, Confirmed: confirmed}}
		r.evidence.confirms.observe(time.Second)
		r.evidence.confirms.observe(4 * time.Second)
		if got := r.confirmSilence(time.Minute); got != want {
			t.Errorf("%d of 10 confirmed: silent for %v, want %v", confirmed, got, want)
		}
	}
}
