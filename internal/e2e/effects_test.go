package e2e

import (
	"path/filepath"
	"testing"
)

// unclear is a service that is down, busy, and now and then does what it says it has not.
const unclear = "effect.service={time: 1ms, busy: 0.05, down: 0.05, unclear: 0.1}"

// beyond is a short run with an effect beyond the database.
func beyond(t *testing.T, code int, sets ...string) run {
	t.Helper()
	s := sharedServers(t)
	return runProfile(t, s.call(short(set(sets...)...)...), code)
}

func TestAServiceKnowsByTheKeyWhatComesTwice(t *testing.T) {
	t.Parallel()
	long(t)
	for name, sets := range map[string][]string{
		"called by handlers": {"effect={kind: http}", unclear},
		"called by a relay":  {"effect={kind: http, via: intent}", unclear},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := beyond(t, 0, sets...)
			m, s := r.Messages, r.Effect.Service
			if m.Applied != m.Offered || s.Effects != m.Offered || s.Duplicates+s.Missing+s.Unapplied != 0 || s.Calls < m.Offered+5 {
				t.Errorf("%d offered, %d applied; the service: %+v", m.Offered, m.Applied, s)
			}
		})
	}
}

func TestWithoutAKeyTheSameCallTakesEffectAgain(t *testing.T) {
	t.Parallel()
	long(t)
	r := beyond(t, 4, "effect={kind: http, key: false}", unclear)
	m, s := r.Messages, r.Effect.Service
	if s.Duplicates == 0 || s.Effects != m.Offered+s.Duplicates || m.DuplicateEffects != 0 {
		t.Errorf("%d offered, %d duplicates in the database; the service: %+v", m.Offered, m.DuplicateEffects, s)
	}
	r.finding(t, "remote-duplicates")
}

// TestAShellScriptIsAWorker runs the handler of the documentation: of twenty SKUs one is refused, and ten need a second attempt.
func TestAShellScriptIsAWorker(t *testing.T) {
	t.Parallel()
	long(t)
	handler := filepath.Join(suite.repository, "examples", "handler.sh")
	r := beyond(t, 0, "effect={kind: command, command: ["+handler+"]}", "load.skus=20")
	m, c := r.Messages, r.Effect.Command
	if m.Refused == 0 || m.Applied+m.Refused != m.Offered || m.RetriesScheduled < m.Offered/10 {
		t.Errorf("account %+v", m)
	}
	if c.Started == 0 || c.Died+c.Silent+c.Garbled != 0 {
		t.Errorf("children %+v", c)
	}
}
