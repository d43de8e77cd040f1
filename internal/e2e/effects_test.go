//go:build all

package e2e

import (
	"path/filepath"
	"testing"
)

// flakyService configures a service that is sometimes down or busy, and sometimes reports a failure
// after applying the effect.
const flakyService = "effect.service={time: 1ms, busy: 0.05, down: 0.05, unclear: 0.1}"

// runWithEffect performs a short run with an external effect.
func runWithEffect(t *testing.T, code int, sets ...string) run {
	t.Helper()
	s := sharedServers(t)
	return runProfile(t, s.call(short(set(sets...)...)...), code)
}

func TestHTTPEffect_deduplicatesByKey(t *testing.T) {
	t.Parallel()
	for name, sets := range map[string][]string{
		"called by handlers": {"effect={kind: http}", flakyService},
		"called by a relay":  {"effect={kind: http, via: intent}", flakyService},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runWithEffect(t, 0, sets...)
			m, s := r.Messages, r.Effect.Service
			if m.Applied != m.Offered || s.Effects != m.Offered || s.Duplicates+s.Missing+s.Unapplied != 0 || s.Calls < m.Offered+5 {
				t.Errorf("%d offered, %d applied; the service: %+v", m.Offered, m.Applied, s)
			}
		})
	}
}

func TestHTTPEffect_duplicatesWithoutKey(t *testing.T) {
	t.Parallel()
	r := runWithEffect(t, 4, "effect={kind: http, key: false}", flakyService)
	m, s := r.Messages, r.Effect.Service
	if s.Duplicates == 0 || s.Effects != m.Offered+s.Duplicates || m.DuplicateEffects != 0 {
		t.Errorf("%d offered, %d duplicates in the database; the service: %+v", m.Offered, m.DuplicateEffects, s)
	}
	r.finding(t, "remote-duplicates")
}

// TestCommandEffect_runsShellScript runs the handler of the documentation: of twenty SKUs one is
// refused, and ten need a second attempt.
func TestCommandEffect_runsShellScript(t *testing.T) {
	t.Parallel()
	handler := filepath.Join(suite.repository, "examples", "handler.sh")
	r := runWithEffect(t, 0, "effect={kind: command, command: ["+handler+"]}", "load.skus=20")
	m, c := r.Messages, r.Effect.Command
	if m.Refused == 0 || m.Applied+m.Refused != m.Offered || m.RetriesScheduled < m.Offered/10 {
		t.Errorf("account %+v", m)
	}
	if c.Started == 0 || c.Died+c.Silent+c.Garbled != 0 {
		t.Errorf("children %+v", c)
	}
}
