// Package git reads a Git repository through the git command, and copies its revisions. It never
// writes to the repository: not to its index, its refs or its list of worktrees.
package git

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/child"
)

// Errors of Open and Repository.MergeBase that the user's arguments or clone cause.
var (
	ErrNoRepository    = errors.New("the current directory is not in a usable Git working tree")
	ErrUnknownRevision = errors.New("is not a revision of this repository")
	ErrShallow         = errors.New("this shallow clone lacks commits")
	ErrUnrelated       = errors.New("has no history in common with HEAD")
)

// Repository is a working tree.
type Repository struct {
	Root   string // absolute, without symbolic links
	Prefix string // the current directory, relative to Root

	bare bool // Root is the Git directory of a submodule that has no working tree
}

// Open returns the repository of the current directory.
func Open(ctx context.Context) (*Repository, error) { return OpenIn(ctx, "") }

// OpenIn returns the repository of a directory.
func OpenIn(ctx context.Context, dir string) (*Repository, error) {
	out, err := (&Repository{Root: dir}).run(ctx, "rev-parse", "--show-toplevel", "--show-prefix")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoRepository, err)
	}
	root, prefix, _ := strings.Cut(out, "\n")
	return &Repository{Root: root, Prefix: filepath.Clean(prefix)}, nil
}

// MergeBase returns the commit at which HEAD left the history of ref. A shallow clone must have
// all commits of ref..HEAD, and their parents.
func (r *Repository) MergeBase(ctx context.Context, ref string) (string, error) {
	const deepen = "run git fetch --unshallow, or clone the whole history"
	isShallow, err := r.run(ctx, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return "", err
	}
	shallow := isShallow == "true"
	tip, err := r.run(ctx, "rev-parse", "--verify", "--quiet", "--end-of-options", ref+"^{commit}")
	switch {
	case err != nil && shallow:
		return "", fmt.Errorf("%q %w, which is a shallow clone; fetch that branch, and %s", ref, ErrUnknownRevision, deepen)
	case err != nil:
		return "", fmt.Errorf("%q %w; fetch it, or name a remote branch such as origin/main", ref, ErrUnknownRevision)
	}
	roots, err := r.run(ctx, "rev-list", "--max-parents=0", "HEAD", "^"+tip, "--")
	if err != nil {
		return "", err
	}
	if shallow && roots != "" {
		return "", fmt.Errorf("%w between %s and HEAD; %s", ErrShallow, ref, deepen)
	}
	base, err := r.run(ctx, "merge-base", tip, "HEAD")
	if err != nil {
		return "", fmt.Errorf("%s %w; name the branch that this one started from", ref, ErrUnrelated)
	}
	return base, nil
}

// Head returns the current commit.
func (r *Repository) Head(ctx context.Context) (string, error) {
	return r.run(ctx, "rev-parse", "HEAD")
}

// Short abbreviates the id of a commit.
func Short(commit string) string { return commit[:min(len(commit), 8)] }

// run runs git in Root, and returns its output without the final newline.
func (r *Repository) run(ctx context.Context, args ...string) (string, error) {
	return r.runWith(ctx, nil, "", args...)
}

// runWith is run with further environment variables, and an input.
func (r *Repository) runWith(ctx context.Context, env []string, input string, args ...string) (string, error) {
	if r.bare { // its core.worktree may name a directory that is gone
		env = append([]string{"GIT_DIR=" + r.Root, "GIT_WORK_TREE=" + r.Root}, env...)
	}
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", slices.Concat([]string{"-c", "core.hooksPath=" + os.DevNull, "-c", "core.fsmonitor=false"}, args)...)
	cmd.Dir = r.Root
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.Env = slices.Concat(slices.DeleteFunc(os.Environ(), selectsRepository), []string{"GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0"}, env)
	if err := child.Run(cmd); err != nil {
		first, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n")
		return "", fmt.Errorf("git: %s", cmp.Or(first, err.Error()))
	}
	return strings.TrimSuffix(stdout.String(), "\n"), nil
}

// selectsRepository reports whether a variable is one that Git sets for its hooks. It would direct
// the commands for a copy to the original.
func selectsRepository(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY"}, name)
}
