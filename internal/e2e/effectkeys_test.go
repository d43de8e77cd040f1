//go:build all

package e2e

import (
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// TestKeyFormat calls a service that accepts only an idempotency key without quotes.
func TestKeyFormat(t *testing.T) {
	t.Parallel()
	for _, via := range []string{"handler", "intent"} {
		t.Run(via, func(t *testing.T) {
			t.Parallel()
			var accepted, refused atomic.Int64
			url := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(r.Header.Get("Idempotency-Key"), `"`) {
					refused.Add(1)
					w.WriteHeader(http.StatusBadRequest)
					return
				}
				accepted.Add(1)
			})
			effect := "effect={kind: http, url: '" + url + "', via: " + via + "}"

			args := short(set(effect, "drain.timeout=1s")...)
			p := start(t, sharedServers(t).call(append(args, "-z", endless, "--quiet", "-o", t.TempDir())...))
			const firstBatches = 8 * 16 // of the relay's callers, which report an error after each batch
			eventually(t, "refused calls", func() bool { return refused.Load() > firstBatches })
			p.signal(syscall.SIGINT)
			quoted := p.wait()
			if !strings.Contains(quoted.stdout, "set effect.key_format: bare") || accepted.Load() != 0 {
				t.Errorf("%d calls accepted, want none and a finding that names the setting:\n%s", accepted.Load(), quoted.output())
			}
			if r := runWithEffect(t, 0, effect, "effect.key_format=bare"); r.Messages.Applied != shortOffers || accepted.Load() < shortOffers {
				t.Errorf("%d applied, %d calls accepted, want %d", r.Messages.Applied, accepted.Load(), shortOffers)
			}
		})
	}
}

// TestConflictNamesSetting calls a service that refuses every order with 409.
func TestConflictNamesSetting(t *testing.T) {
	t.Parallel()
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) })
	effect := "effect={kind: http, url: '" + url + "'}"
	runWithEffect(t, 3, effect, "expect.parked=0").finding(t, "effect-conflict")
	if r := runWithEffect(t, 0, effect, "effect.conflict=refused"); r.Messages.Refused != shortOffers {
		t.Errorf("%d refused, want %d", r.Messages.Refused, shortOffers)
	}
}
