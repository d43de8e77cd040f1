package injector

import (
	"testing"
	"time"

	"spillway/internal/event"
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

func TestHandled_simulatedFailuresDoNotHideAFrozenDatabase(t *testing.T) {
	t.Parallel()
	freeze, fail := profile.Fault{Kind: profile.FaultPostgresFreeze}, profile.Fault{Kind: profile.FaultWorkersFail}
	for name, row := range map[string]struct {
		faults []profile.Fault
		want   time.Duration
	}{
		"some calls always fail":              {[]profile.Fault{freeze}, 2 * time.Second},
		"a fault may have failed all of them": {[]profile.Fault{freeze, fail}, 0},
	} {
		e := &of(&profile.Profile{Faults: row.faults}).evidence
		e.Handled(event.Handled{Finished: time.Second, Result: event.Applied, Database: time.Millisecond})
		for at := time.Second; at < 3*time.Second; at += minSilence / 2 {
			e.Handled(event.Handled{Finished: at, Result: event.Transient, Simulated: true})
		}
		if got := e.handlerCalls.total(3 * time.Second); got != row.want {
			t.Errorf("%s: silent for %v, want %v", name, got, row.want)
		}
	}
}
