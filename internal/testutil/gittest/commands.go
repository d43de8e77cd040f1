//go:build all

package gittest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// New creates a repository in dir, whose branch main has one commit with the files.
func New(t *testing.T, dir string, files map[string]string) Repository {
	t.Helper()
	must.Do(t, os.MkdirAll(dir, 0o755))
	r := Repository(dir)
	r.Git(t, "init", "--quiet", "--initial-branch=main")
	r.Commit(t, "first", files)
	return r
}

// Git runs a command, and returns its output.
func (r Repository) Git(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-c", "user.name=user", "-c", "user.email=user@localhost", "-c", "protocol.file.allow=always"}, args...)...)
	cmd.Dir = string(r)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, output)
	}
	return strings.TrimSpace(string(output))
}

// Commit writes the files, commits all changes, and returns the id of the commit.
func (r Repository) Commit(t *testing.T, message string, files map[string]string) string {
	t.Helper()
	r.Write(t, files)
	r.Git(t, "add", "--all")
	r.Git(t, "commit", "--quiet", "--allow-empty", "--message", message)
	return r.Git(t, "rev-parse", "HEAD")
}
