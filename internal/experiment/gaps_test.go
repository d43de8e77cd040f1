package experiment

import (
	"testing"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

func TestUsesDatabase(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"{{postgres}}": true, "host={{ postgres_host }}": true, "{{jdbc}}": true, "postgres://elsewhere": false, "{{amqp}}": false} {
		p := &profile.Profile{Service: profile.UserService{Queue: "q", Env: map[string]string{"URL": address}}}
		if got := usesDatabase(p); got != want {
			t.Errorf("%s: %t, want %t", address, got, want)
		}
	}
}

func TestWarnBehind_ignoresDiscardedMessages(t *testing.T) {
	t.Parallel()
	r, f := &run{servers: servers{opts: &Options{Profile: &profile.Profile{}}}}, &verdict.Findings{}
	r.measured.set(&r.measured.start, reading{taken: true})
	r.measured.set(&r.measured.end, reading{taken: true, at: 10 * time.Second, counts: ledger.Counts{Offered: 1000}})
	r.History = ledger.NewHistory()
	for range 1000 {
		r.History.Dropped(time.Second, time.Second)
	}
	if r.warnBehind(&result.Result{}, f); len(f.All()) > 0 {
		t.Errorf("findings %v, want none", f.All())
	}
}

func TestEndingAtTimeout_ignoresDiscardedMessages(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		signs ledger.DrainState
		want  ledger.DrainStatus
	}{
		"discarded":           {ledger.DrainState{View: ledger.View{Unreported: 5}, IdleFor: time.Second}, ledger.Silent},
		"results keep coming": {ledger.DrainState{View: ledger.View{Unreported: 5}}, ledger.Draining},
		"some are held":       {ledger.DrainState{View: ledger.View{Unreported: 5, Held: 1}, IdleFor: time.Second}, ledger.Draining},
		"some are not seen":   {ledger.DrainState{View: ledger.View{Backlog: 5}, IdleFor: time.Second}, ledger.Draining},
	} {
		if got := statusAtTimeout(&row.signs); got != row.want {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}
