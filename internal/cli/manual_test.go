package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// These commands need no servers. Their last argument is the directory that they write to.
func TestManual_offlineCommandsSucceed(t *testing.T) {
	t.Parallel()
	for page, name := range map[string]string{"guides/service.md": "init", "guides/monitoring.md": "dashboards"} {
		text := string(must.Get(os.ReadFile(filepath.Join("../../docs", page)))(t))
		command := regexp.MustCompile(`(?m)^ +spillway (` + name + ` [^#\n]*)`).FindStringSubmatch(text)
		if command == nil {
			t.Fatalf("%s has no command %s", page, name)
		}
		args := strings.Fields(command[1])
		args[len(args)-1] = t.TempDir()
		if code, _, errs := runCommand(t, "", args...); code != result.ExitPass {
			t.Errorf("%s: exit %d: %s", command[1], code, errs)
		}
	}
}
