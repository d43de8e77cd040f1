// Package packaging holds the scripts that install and package spillway. Its tests run them on the
// binary from `make build`.
package packaging

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

// The test runs tools/needs.sh with only some programs in PATH.
func TestNeeds_namesMissingPrograms(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		programs map[string]string // fake programs, by name
		want     string            // "" if nothing is missing
	}{
		"no Go":                {nil, "apt install -t bookworm-backports golang-go"},
		"a Go that is too old": {map[string]string{"go": "echo go version go1.19.8 linux/amd64"}, "too old: go1.19.8"},
		"Go and nothing else":  {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := t.TempDir()
			for _, tool := range []string{"bash"} {
				found := must.Get(exec.LookPath(tool))(t)
				must.Do(t, os.Symlink(found, filepath.Join(path, tool)))
			}
			made := map[string]string{"go": "echo go version go1.24.1 linux/amd64"}
			if name == "no Go" {
				delete(made, "go")
			}
			maps.Copy(made, row.programs)
			for program, text := range made {
				_ = os.Remove(filepath.Join(path, program)) // the real one, if installed
				writeProgram(t, filepath.Join(path, program), "#!"+filepath.Join(path, "bash")+"\n"+text+"\n")
			}
			cmd := exec.CommandContext(t.Context(), "../tools/needs.sh")
			cmd.Env = []string{"PATH=" + path, "HOME=" + path}
			out, err := cmd.CombinedOutput()
			if (err == nil) != (row.want == "") || !strings.Contains(string(out), row.want) {
				t.Errorf("got %v and %q, want %q", err, out, row.want)
			}
		})
	}
}

// writeProgram writes a script while no process is being started. A forked child would hold the
// file open for writing until its exec, and until then the kernel refuses to run the script
// (ETXTBSY).
func writeProgram(t *testing.T, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must.Do(t, os.WriteFile(path, []byte(text), 0o755))
}
