//go:build linux && full

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/analysis/stored"
	"spillway/internal/testutil/must"
)

func TestSearch_endsAnOverloadEarly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	overload := set("load.rate=300", "load.duration=30s", "load.warmup=1s", "workers.count=1", "workers.concurrency=8", "workers.service.mean=80ms")
	p := start(t, call{args: slices.Concat([]string{"search", "steady", "--verbose", "-o", dir}, busy, overload, fewQueues), env: sharedServers(t).env()})
	p.awaitOutput("run 2 of about ")
	p.signal(syscall.SIGINT)
	end := p.wait()
	r := must.Get(stored.Read(filepath.Join(dir, "300", "01")))(t)
	if m := r.Messages; r.Run.Shortened == nil || m.Offered >= 300*31 || m.QueuedAtEnd == 0 || m.Lost != 0 || !strings.Contains(end.stdout, "early") {
		t.Errorf("shortened %+v with the account %+v, want a part of the load, and its backlog counted:\n%s", r.Run.Shortened, m, end.output())
	}
}
