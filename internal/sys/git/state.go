package git

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/fspath"
)

// State identifies the content of a working tree by how it differs from a commit. Committing a
// tracked file does not change it.
type State struct {
	Commit    string            `json:"commit"`
	Patch     string            `json:"patch"`     // checksum of the changes to tracked files; "" for none
	Untracked map[string]string `json:"untracked"` // checksums by path, of the files that are not ignored
}

// State compares the working tree with a commit. skip selects, by their absolute paths, untracked
// files to leave out.
func (r *Repository) State(ctx context.Context, commit string, skip func(path string) bool) (*State, error) {
	patch, err := r.patch(ctx, commit)
	if err != nil {
		return nil, err
	}
	s := &State{Commit: commit, Untracked: map[string]string{}}
	if patch != "" {
		s.Patch = fmt.Sprintf("%x", sha256.Sum256([]byte(patch)))
	}
	names, err := r.run(ctx, "ls-files", "-z", "--others", "--exclude-standard")
	for name := range strings.SplitSeq(names, "\x00") {
		if path := filepath.Join(r.Root, name); name != "" && !skip(path) {
			s.Untracked[name] = fspath.Checksum(path)
		}
	}
	return s, err
}

// TreeState is the State relative to the content of HEAD, which a new commit message does not change.
func (r *Repository) TreeState(ctx context.Context, skip func(path string) bool) (*State, error) {
	tree, err := r.run(ctx, "rev-parse", "HEAD^{tree}")
	if err != nil {
		return nil, err
	}
	return r.State(ctx, tree, skip)
}

// Has reports whether a path is a file of the working tree that is not ignored, or a directory with one.
func (r *Repository) Has(ctx context.Context, path string) bool {
	names, _ := r.run(ctx, "ls-files", "--cached", "--others", "--exclude-standard", "--", ":(literal)"+fspath.Real(path)) // fails outside the tree
	return names != ""
}

// Modified reports whether tracked files have uncommitted changes.
func (r *Repository) Modified(ctx context.Context) (bool, error) {
	patch, err := r.patch(ctx, "HEAD")
	return patch != "", err
}

// Edited returns the paths that match, of the tracked files whose content differs from a commit.
func (r *Repository) Edited(ctx context.Context, commit string, match func(path string) bool) (edited []string, err error) {
	paths, err := r.run(ctx, "diff-index", "--name-only", "-z", commit, "--")
	for path := range strings.SplitSeq(paths, "\x00") {
		if path == "" || !match(path) {
			continue
		}
		patch, err := r.patch(ctx, commit, ":(literal)"+path) // the list also has files that were only touched
		if err != nil {
			return nil, err
		}
		if patch != "" {
			edited = append(edited, path)
		}
	}
	return edited, err
}

// patch uses diff-index because git diff would refresh the index.
func (r *Repository) patch(ctx context.Context, commit string, pathspecs ...string) (string, error) {
	return r.run(ctx, append([]string{"diff-index", "--patch", "--full-index", "--submodule=diff", "--ignore-submodules=untracked", commit, "--"}, pathspecs...)...)
}

// ChangedSince names what has changed since an earlier state, or returns "". New untracked files do
// not count, since builds and runs create them.
func (s *State) ChangedSince(earlier *State) string {
	switch {
	case s.Commit != earlier.Commit:
		return "the Git revision"
	case s.Patch != earlier.Patch:
		return "the working tree"
	}
	for _, name := range slices.Sorted(maps.Keys(earlier.Untracked)) {
		if s.Untracked[name] != earlier.Untracked[name] {
			return "the untracked file " + name
		}
	}
	return ""
}
