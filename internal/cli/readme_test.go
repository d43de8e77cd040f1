package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// These commands need no servers. Their last argument is the directory that they write to.
func TestREADME_offlineCommandsSucceed(t *testing.T) {
	t.Parallel()
	readme := string(must.Get(os.ReadFile("../../README.md"))(t))
	commands := regexp.MustCompile(`(?m)^ +bin/spillway ((?:init|dashboards) [^#\n]*)`).FindAllStringSubmatch(readme, -1)
	if len(commands) != 2 {
		t.Fatalf("found %q, want init and dashboards", commands)
	}
	for _, command := range commands {
		args := strings.Fields(command[1])
		args[len(args)-1] = t.TempDir()
		if code, _, errs := runCommand(t, "", args...); code != result.ExitPass {
			t.Errorf("%s: exit %d: %s", command[1], code, errs)
		}
	}
}
