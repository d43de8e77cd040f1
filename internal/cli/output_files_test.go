package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/result"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

func TestCommands_refuseUnwritableDirectory(t *testing.T) {
	t.Parallel()
	baseline := t.TempDir()
	runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", "steady")
	unwritable := filepath.Join(baseline, "baseline.json", "out") // even for root
	closed := "--uri=amqp://" + closedAddress(t)                  // a command that went on would name this address

	for _, line := range []string{
		"run steady URI -o DIR", "search steady URI -o DIR", "sweep steady --vary workers.count=1,2 URI -o DIR", "plan steady --rate 10 URI -o DIR",
		"plan --from testdata/releases/c2ce80c7/run --rate 10 -o DIR", "compare --run steady outage URI -o DIR", "gate --baseline " + baseline + " URI -o DIR",
		"gate --baseline DIR --accept first steady", "drill poison URI -o DIR", "report " + storedRun + " -o DIR/page", "dashboards DIR",
		"init --queue orders DIR", "man DIR", "run steady URI --cpuprofile DIR/cpu -o " + t.TempDir(),
	} {
		args := strings.Fields(strings.NewReplacer("DIR", unwritable, "URI", closed).Replace(line))
		if code, _, errs := runCommand(t, "", args...); code != result.ExitEnvironment || !strings.Contains(errs, "baseline.json") {
			t.Errorf("%s: exit %d, want 6 and the directory in\n%s", line, code, errs)
		}
	}
}

func TestDashboards_destroysNoEdit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	alerts := filepath.Join(dir, "alerts.yml")
	expect := func(wantCode int, wantText string) {
		t.Helper()
		if code, _, errs := runCommand(t, "", "dashboards", dir); code != wantCode || !strings.Contains(errs, wantText) || (wantText == "") != (errs == "") {
			t.Fatalf("exit %d, want %d and %q in\n%s", code, wantCode, wantText, errs)
		}
	}

	writeTestFile(t, alerts, "groups: []\n")
	expect(result.ExitEnvironment, "was not written by spillway")
	if entries := must.Get(os.ReadDir(dir))(t); len(entries) != 1 {
		t.Errorf("the refusal has left %v", entries)
	}

	must.Do(t, os.Remove(alerts))
	expect(result.ExitPass, "")
	expect(result.ExitPass, "")

	writeTestFile(t, alerts, "# the rules of spillway, edited\n")
	expect(result.ExitEnvironment, "was edited since")

	must.Do(t, os.Remove(filepath.Join(dir, owned.FileRecord))) // earlier releases wrote none
	expect(result.ExitPass, "edited alerts.yml, so there is a backup in")
}

func TestProfileSet_losesNoConcurrentChange(t *testing.T) {
	t.Parallel()
	const commands = 8
	file := filepath.Join(t.TempDir(), "p.yaml")
	writeTestFile(t, file, "name: mine\nload: {rate: 10, duration: 3s}\n")

	var group sync.WaitGroup
	for i := range commands {
		group.Go(func() {
			if code, _, errs := runCommand(t, "", "profile", "set", file, fmt.Sprintf("labels.key%d=changed", i)); code != result.ExitPass {
				t.Errorf("exit %d\n%s", code, errs)
			}
		})
	}
	group.Wait()

	if text := string(must.Get(os.ReadFile(file))(t)); strings.Count(text, "changed") != commands {
		t.Errorf("want %d labels in\n%s", commands, text)
	}
}
