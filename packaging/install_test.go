//go:build servers

package packaging

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// binary is what make test has built.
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
