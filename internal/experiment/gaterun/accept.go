package gaterun

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/analysis/gate"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/traffic"
)

// NewBaseline is what Accept writes.
type NewBaseline struct {
	Profile    *profile.Profile
	Files      traffic.Files // those that the profile refers to
	Sets       []string      // the --set arguments that were applied to it
	Runs       []*result.Result
	Acceptance gate.Acceptance // Accept fills in its Name
}

// Accept writes a baseline into dir. It gives the profile the commands of the previous baseline there, and
// returns a line about each.
func Accept(dir string, b NewBaseline) (notes []string, err error) {
	p := b.Profile
	b.Acceptance.Name = p.Name
	previous := BaselineProfile(dir)
	notes = keepCommands(p, previous, b.Sets)
	unlisted := unlistedCopies(previous)
	switch err := gate.Accept(dir, profile.Marshal(p), b.Runs, b.Acceptance); {
	case errors.Is(err, gate.ErrSchema):
		return nil, exit.Invalid(fmt.Errorf("%w; to start a new baseline without its history, remove that directory", err))
	case errors.Is(err, gate.ErrInvalidBaseline), errors.Is(err, gate.ErrNotBaselineDir):
		return nil, exit.Usage(err)
	case err != nil:
		return nil, exit.Environment(err)
	}
	if err := copyFiles(b.Files, dir, p, unlisted); err != nil {
		return nil, exit.Environment(err)
	}
	return notes, nil
}

// unlistedCopies returns the files of a baseline's profile whose names show that spillway copied
// them there. A baseline lists such copies so that obsolete ones can be removed, but those of
// earlier releases have no list.
func unlistedCopies(p *profile.Profile) []string {
	return slices.DeleteFunc(traffic.FileNames(p), func(name string) bool { return !gate.IsCopyName(name) })
}

// copyFiles copies the files that a profile refers to into the baseline in dir, which needs them to
// run, and removes obsolete copies. copies names the earlier copies that the baseline does not
// list.
func copyFiles(files traffic.Files, dir string, p *profile.Profile, copies []string) error {
	// Files that are in dir already may be the user's own, so they are not listed as copies.
	existing := slices.DeleteFunc(traffic.FileNames(p), func(name string) bool { return !fspath.Exists(filepath.Join(dir, name)) })
	kept, err := files.Keep(dir, p)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, result.FileProfile), profile.Marshal(kept), 0o644); err != nil {
		return err
	}
	b, err := gate.Open(dir)
	if err != nil {
		return err
	}
	for _, name := range traffic.FileNames(kept) {
		if !slices.Contains(existing, name) {
			copies = append(copies, name)
		}
	}
	return b.UpdateCopies(copies, traffic.FileNames(kept))
}
