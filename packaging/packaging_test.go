// Package packaging holds the scripts that install and package spillway. Its tests run them on the
// binary from `make build`.
package packaging

import (
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

const binary = "../bin/spillway"

// run runs a command with additional environment variables and returns its output.
func run(t *testing.T, environment []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), environment...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func TestUninstall_removesInstalledFiles(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	place := []string{"DESTDIR=" + to, "PREFIX=/opt/x"}
	run(t, place, "./install.sh")
	if said, want := run(t, nil, filepath.Join(to, "opt/x/bin/spillway"), "version"), run(t, nil, binary, "version"); said != want {
		t.Errorf("the installed one says %q, want %q", said, want)
	}
	page, err := os.ReadFile(filepath.Join(to, "opt/x/share/man/man1/spillway-run.1"))
	if err != nil || !bytes.Contains(page, []byte("results/<run-id>")) {
		t.Errorf("%v: the manual page leaves out where results go", err)
	}
	checkManual(t, filepath.Join(to, "opt/x"))
	checkCompose(t, filepath.Join(to, "opt/x/share/doc/spillway/docker-compose.yml"))
	run(t, place, "./install.sh", "remove")
	if left := run(t, nil, "find", to, "-type", "f"); left != "" {
		t.Errorf("left:\n%s", left)
	}
}

// relativeLink matches a Markdown link without a scheme, and captures its file.
var relativeLink = regexp.MustCompile(`\]\(([^):#\s]+)[)#]`)

// checkManual validates the installed examples outside the checkout, and follows the links of all
// installed pages.
func checkManual(t *testing.T, prefix string) {
	t.Helper()
	docs := filepath.Join(prefix, "share/doc/spillway")
	for _, example := range []string{"inventory", "inventory-python", "spring", "celery", "dramatiq", "nestjs", "watermill"} {
		run(t, nil, filepath.Join(prefix, "bin/spillway"), "profile", "validate", filepath.Join(docs, "examples", example, "spillway.yaml"))
	}
	for page := range strings.Lines(run(t, nil, "find", docs, "-name", "*.md")) {
		page = strings.TrimSuffix(page, "\n")
		for _, link := range relativeLink.FindAllSubmatch(must.Get(os.ReadFile(page))(t), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), string(link[1]))); err != nil {
				t.Errorf("%s links to %s, which is not installed; name it without a link, or add it to install.sh", strings.TrimPrefix(page, docs+"/"), link[1])
			}
		}
	}
}

// composePath matches a file that a Compose file includes, or a relative path that it mounts.
var composePath = regexp.MustCompile(`(?m)^ +- (?:([\w/]+\.yml)$|(\./[^:]+):)`)

// checkCompose checks that an installed Compose file has all that it includes or mounts.
func checkCompose(t *testing.T, file string) {
	t.Helper()
	paths := composePath.FindAllStringSubmatch(string(must.Get(os.ReadFile(file))(t)), -1)
	if len(paths) < 3 {
		t.Errorf("%s names only %q", file, paths)
	}
	for _, path := range paths {
		if included := path[1]; included != "" {
			checkCompose(t, filepath.Join(filepath.Dir(file), included))
		} else if _, err := os.Stat(filepath.Join(filepath.Dir(file), path[2])); err != nil {
			t.Errorf("%s mounts %s, which is not installed", file, path[2])
		}
	}
}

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
