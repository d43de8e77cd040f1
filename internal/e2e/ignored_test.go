//go:build all

package e2e

import (
	"path/filepath"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// Both services ack every tenth message without a write. The second makes up for that 5 s later.
func TestGate_waitsLessOnlyForIgnoredMessages(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		defect  string
		applied int64
	}{{"ignores-a-tenth", 108}, {"delays-a-tenth", 120}} {
		t.Run(row.defect, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			gate := func(args ...string) exitResult {
				c := sharedServers(t).call(append([]string{"gate", "--baseline", filepath.Join(dir, "baseline")}, args...)...)
				c.env = append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
				return spillway(t, c)
			}
			settings := set("service.command=["+must.Get(defectiveBinary())(t)+", "+row.defect+"]", "service.done={}", "expect.busy_machine=true")
			if end := gate(append(settings, "--accept", "first", filepath.Join(suite.repository, defectiveService, "spillway.yaml"))...); end.code != 0 {
				t.Fatalf("exit %d\n%s", end.code, end.output())
			}
			end := gate("--pairs", "2", "-o", filepath.Join(dir, "out"))
			for _, run := range []string{"a/01", "b/01", "a/02", "b/02"} {
				r := must.Get(upgrade.ReadResult(filepath.Join(dir, "out", run)))(t)
				if r.Verdict != result.Pass || r.Messages.Applied != row.applied {
					t.Errorf("%s: %s with %+v, want %d applied\n%s", run, r.Verdict, r.Messages, row.applied, end.output())
				}
				wantStall := row.defect == "ignores-a-tenth" && filepath.Base(run) == "01"
				if stalled := r.Drain.IdleSeconds >= result.StallTime.Seconds(); stalled != wantStall {
					t.Errorf("%s: the drain ended %.1f s after the last effect", run, r.Drain.IdleSeconds)
				}
			}
		})
	}
}
