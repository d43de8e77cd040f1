package gaterun

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/git"
)

// This file notices a change of Python requirements that cannot affect the runs, because both sides
// import their packages from one environment.

// requirementsFile matches the paths of the files in which pip, pip-tools, setuptools, uv, Poetry, PDM,
// Pipenv and conda list packages.
var requirementsFile = regexp.MustCompile(`(^|/)(` + strings.Join([]string{
	`[^/]*(requirements|constraints)[^/]*\.(txt|in|lock)`, `requirements/[^/]+\.(txt|in)`, `pyproject\.toml`, `setup\.(py|cfg)`,
	`(uv|poetry|pdm)\.lock`, `pylock(\.[^/]+)?\.toml`, `Pipfile(\.lock)?`, `(environment|conda-lock)\.ya?ml`,
}, "|") + `)$`)

// editedRequirements returns the paths of the requirements that a change edits, adds or removes.
func editedRequirements(ctx context.Context, repo *git.Repository, state *git.State) ([]string, error) {
	edited, err := repo.Edited(ctx, state.Commit, requirementsFile.MatchString)
	for _, name := range slices.Sorted(maps.Keys(state.Untracked)) {
		if requirementsFile.MatchString(name) && !strings.Contains(name, "/site-packages/") {
			edited = append(edited, name)
		}
	}
	return edited, err
}

// environmentCaveat names the edited requirements and the environment if the sides share one, and
// returns "" otherwise. Call it after the runs.
func (s *baseSide) environmentCaveat(service *profile.UserService, edited []string, getenv func(string) string) string {
	if len(edited) == 0 || len(service.Command) == 0 {
		return ""
	}
	active := cmp.Or(getenv("VIRTUAL_ENV"), getenv("CONDA_PREFIX"))
	// Unless an environment is active, Poetry and Pipenv keep a separate one for each project directory.
	isManaged := slices.Contains([]string{"poetry", "pipenv"}, filepath.Base(service.Command[0]))
	if (isManaged && active == "") || !s.usedOutsidePackages() {
		return ""
	}
	environment := "one Python environment"
	if program, err := s.checkout.In(service.Dir).LookPath(service.Command[0]); err == nil {
		if dir := filepath.Dir(filepath.Dir(program)); fspath.Exists(filepath.Join(dir, "pyvenv.cfg")) {
			environment = "the virtual environment " + profile.Printable(dir)
		}
	}
	files := profile.Printable(edited[0])
	if len(edited) > 1 {
		files += " and " + result.Plural(len(edited)-1, "other file")
	}
	return fmt.Sprintf("edits of %s are not tested: both sides share %s", files, environment)
}

// usedOutsidePackages reports whether the base ran Python code of its checkout, but no package that is
// installed there. The access times show that for any command, also for a script that starts Python.
// If the file system records none, every file counts as read.
func (s *baseSide) usedOutsidePackages() bool {
	files := filesBelow(s.checkout.Root)
	recorded := wasRead(s.probeFile())
	sites := map[string]bool{} // directories with installed packages
	for _, file := range files {
		if dir := filepath.Dir(file); strings.HasSuffix(dir, ".dist-info") {
			sites[filepath.Dir(dir)] = true
		}
	}
	ranPython := false
	for _, file := range files {
		extension := filepath.Ext(file)
		isPython := extension == ".py" || extension == ".pyc"
		if !isPython || (recorded && !wasRead(file)) {
			continue
		}
		for site := range sites {
			if fspath.IsWithin(file, site) {
				return false
			}
		}
		ranPython = true
	}
	return ranPython
}
