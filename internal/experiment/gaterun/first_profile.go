package gaterun

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/sys/fspath"
	"spillway/internal/traffic"
)

// lendProfile copies the candidate's profile, which is at path, to a base that has none. It also copies the files that
// the profile names and the base lacks. So the base keeps its own code and migrations.
func (c *Change) lendProfile(path string, p *profile.Profile) error {
	if fspath.Exists(c.base.checkout.Path(path)) {
		return nil
	}
	c.caveats = append(c.caveats, "the base has no profile, so both sides use that of the change")
	checkout, err := os.OpenRoot(c.base.checkout.Root) // its links may lead anywhere
	if err != nil {
		return err
	}
	defer checkout.Close()
	files := slices.AppendSeq([]string{path}, maps.Values(p.Service.Files))
	for _, name := range traffic.FileNames(p) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(filepath.Dir(path), name)
		}
		files = append(files, name)
	}
	if build := p.Service.Build; len(build) > 0 && strings.Contains(build[0], "/") && !filepath.IsAbs(build[0]) {
		files = append(files, filepath.Join(p.Service.Dir, build[0]))
	}
	for _, file := range files {
		if err := c.copyIfMissing(checkout, fspath.Real(file)); err != nil {
			return err
		}
	}
	return nil
}

// copyIfMissing copies a file or a directory of the working tree to the same place in the checkout.
func (c *Change) copyIfMissing(checkout *os.Root, file string) error {
	if !fspath.IsWithin(file, c.repo.Root) || !fspath.Exists(file) || fspath.Exists(c.base.checkout.Path(file)) {
		return nil
	}
	return filepath.Walk(file, func(path string, info os.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(c.repo.Root, path) // it is within
		return errors.Join(checkout.MkdirAll(filepath.Dir(name), 0o755), checkout.WriteFile(name, text, info.Mode().Perm()))
	})
}
