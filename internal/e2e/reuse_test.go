//go:build servers

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/experiment/origin"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

const acceptingHandler = "#!/bin/sh\nwhile read -r line; do echo ok; done\n"

// One pair decides nothing, so the comparison may be continued, although no repository has its handler.
func TestCompare_reusesNoRunOfAnotherHandler(t *testing.T) {
	t.Parallel()
	c := sharedServers(t).call(slices.Concat([]string{"compare", "--run", "steady", "steady", "--pairs", "1", "-o", "out"}, busy,
		set("load.rate=150", "load.duration=1s", "load.warmup=0s", "thresholds=[]", "effect={kind: command, command: [./handler]}"))...)
	c.dir = t.TempDir()
	gittest.Repository(c.dir).Write(t, map[string]string{"handler": acceptingHandler})
	for _, isReused := range []bool{false, true} {
		end := spillway(t, c)
		if end.code != 5 || strings.Contains(strings.Join(strings.Fields(end.stdout), " "), "Reused 2 runs of an earlier command, whose code may differ ") != isReused {
			t.Fatalf("exit %d, want 5 and reused runs = %t\n%s", end.code, isReused, end.output())
		}
	}
	if servers := origin.Read(filepath.Join(c.dir, "out", "a")).Servers; !regexp.MustCompile(`^RabbitMQ \d.* and PostgreSQL \d`).MatchString(servers) {
		t.Errorf("the servers are recorded as %q", servers)
	}

	must.Do(t, os.WriteFile(filepath.Join(c.dir, "handler"), []byte("#!/bin/sh\nexit 1\n"), 0o755))
	if end := spillway(t, c); end.code != 2 || !strings.Contains(end.stderr, "holds runs of other code, since ./handler has changed") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
