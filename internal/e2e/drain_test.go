//go:build servers

package e2e

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// idleShare is the share of a short drain.timeout for which no message must have been finished.
const idleShare = 0.8

// runUntilIdle runs a call whose result goes to dir. A test shortens drain.timeout to end the wait for messages
// that never come, but on a busy machine that time goes to the backlog. So the drain that counts is the first to
// end with idle consumers: until then, the run is repeated with twice the timeout, up to the default.
// A test that is to cut a backlog short says expect.queued=any.
func runUntilIdle(t *testing.T, c call, dir string) exitResult {
	t.Helper()
	end := spillway(t, c)
	timeout, idle := readDrain(t, dir)
	needed := time.Duration(idleShare * float64(timeout))
	for idle < needed && timeout < time.Minute {
		t.Logf("a drain of %v ended %v after a message was finished; the run is repeated", timeout, idle)
		timeout *= 2
		c.args = slices.Concat(c.args, set("drain.timeout="+timeout.String()))
		end = spillway(t, c)
		_, idle = readDrain(t, dir)
	}
	return end
}

// readDrain returns the drain.timeout of a run, and for how long its consumers had been idle at the end. That is the
// whole timeout unless the drain has left a backlog that the profile does not allow.
func readDrain(t *testing.T, dir string) (timeout, idle time.Duration) {
	t.Helper()
	res, err := upgrade.ReadResult(filepath.Join(dir, "result.json"))
	if err != nil { // readRun reports that
		return 0, 0
	}
	var p struct {
		Drain  struct{ Timeout float64 }
		Expect struct{ Queued any }
	}
	must.Do(t, json.Unmarshal(res.Profile, &p))
	timeout = time.Duration(p.Drain.Timeout * float64(time.Second))
	if res.Drain == nil || res.Drain.Completed || p.Expect.Queued == "any" {
		return timeout, timeout
	}
	return timeout, time.Duration(res.Drain.IdleSeconds * float64(time.Second))
}
