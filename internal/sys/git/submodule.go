package git

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/fspath"
)

// copySubmodules copies the submodules of a commit into dir, and returns the paths of the missing ones.
func (r *Repository) copySubmodules(ctx context.Context, commit, dir string) (missing []string, err error) {
	entries, err := r.run(ctx, "ls-tree", "-r", "-d", "-z", commit)
	if err != nil {
		return nil, err
	}
	for entry := range strings.SplitSeq(entries, "\x00") {
		rest, isSubmodule := strings.CutPrefix(entry, "160000 commit ")
		if !isSubmodule {
			continue
		}
		pinned, path, _ := strings.Cut(rest, "\t")
		lacks, err := r.copySubmodule(ctx, submodule{parent: commit, path: path, pinned: pinned}, dir)
		if err != nil {
			return nil, err
		}
		missing = append(missing, lacks...)
	}
	return missing, nil
}

// submodule is the entry of a submodule in the commit parent.
type submodule struct{ parent, path, pinned string }

func (r *Repository) copySubmodule(ctx context.Context, s submodule, dir string) (missing []string, err error) {
	current, err := r.submodulePaths(ctx)
	if err != nil {
		return nil, err
	}
	inPlace := slices.Contains(current, s.path)
	source := &Repository{Root: filepath.Join(r.Root, s.path)}
	if inPlace && !source.isCheckedOut() {
		return nil, nil // it is empty on both sides
	}
	if !source.isCheckedOut() || !source.has(ctx, s.pinned) {
		others := r.otherSources(ctx, s, current)
		if i := slices.IndexFunc(others, func(other *Repository) bool { return other.has(ctx, s.pinned) }); i >= 0 {
			source = others[i]
		} else if !inPlace {
			return []string{s.path}, ctx.Err()
		}
	}
	nested, err := source.Copy(ctx, s.pinned, filepath.Join(dir, s.path))
	if err != nil {
		return nil, fmt.Errorf("submodule %s at %s: %w; fetch that commit there", s.path, Short(s.pinned), err)
	}
	for _, path := range nested {
		missing = append(missing, filepath.Join(s.path, path))
	}
	return missing, nil
}

// submodulePaths returns the paths of the working tree's submodules.
func (r *Repository) submodulePaths(ctx context.Context) (paths []string, err error) {
	if r.bare {
		return nil, nil
	}
	entries, err := r.run(ctx, "ls-files", "--stage", "-z")
	for entry := range strings.SplitSeq(entries, "\x00") {
		if _, path, _ := strings.Cut(entry, "\t"); strings.HasPrefix(entry, "160000 ") {
			paths = append(paths, path)
		}
	}
	return paths, err
}

func (r *Repository) isCheckedOut() bool { return fspath.Exists(filepath.Join(r.Root, ".git")) }

func (r *Repository) has(ctx context.Context, commit string) bool {
	_, err := r.run(ctx, "cat-file", "-e", commit+"^{commit}")
	return err == nil
}

// otherSources returns the repositories that may have the commit of a submodule that was moved,
// replaced or removed: the submodules at the paths current, and $GIT_DIR/modules/NAME, which git rm
// leaves behind (gitsubmodules(7)). A linked worktree has its own, and that of the main one.
func (r *Repository) otherSources(ctx context.Context, s submodule, current []string) (sources []*Repository) {
	for _, path := range current {
		if sub := (&Repository{Root: filepath.Join(r.Root, path)}); path != s.path && sub.isCheckedOut() {
			sources = append(sources, sub)
		}
	}
	name := r.nameOf(ctx, s)
	gitDirs, _ := r.run(ctx, "rev-parse", "--path-format=absolute", "--git-dir", "--git-common-dir") // initCopy has reported a failure
	for gitDir := range strings.Lines(gitDirs) {
		if dir := filepath.Join(strings.TrimSuffix(gitDir, "\n"), "modules", name); filepath.IsLocal(name) && fspath.Exists(dir) {
			sources = append(sources, &Repository{Root: dir, bare: true})
		}
	}
	return sources
}

// nameOf returns the name that .gitmodules gives a submodule, or "" if it has none.
func (r *Repository) nameOf(ctx context.Context, s submodule) string {
	entries, _ := r.run(ctx, "config", "--blob", s.parent+":.gitmodules", "-z", "--get-regexp", `^submodule\..*\.path$`) // it fails if there are none
	for entry := range strings.SplitSeq(entries, "\x00") {
		if key, path, _ := strings.Cut(entry, "\n"); path == s.path {
			return strings.TrimSuffix(strings.TrimPrefix(key, "submodule."), ".path")
		}
	}
	return ""
}
