package gaterun

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/gate"
	"spillway/internal/input/recording"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
	"spillway/internal/traffic"
	"spillway/internal/upgrade"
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
func Accept(dir owned.Dir, b NewBaseline) (notes []string, err error) {
	b.Acceptance.Name = b.Profile.Name
	switch err := gate.CheckAccept(dir.Path, b.Runs, b.Acceptance); {
	case errors.Is(err, gate.ErrSchema):
		return nil, exit.Invalid(fmt.Errorf("%w; restore its baseline.json from version control, or choose another directory", err))
	case errors.Is(err, gate.ErrInvalidBaseline), errors.Is(err, gate.ErrNotBaselineDir):
		return nil, exit.Usage(err)
	case err != nil:
		return nil, exit.Environment(err)
	}

	previous := BaselineProfile(dir.Path)
	notes = keepCommands(b.Profile, previous, b.Sets)
	if err := save(dir, b, upgrade.UnlistedCopies(traffic.FileNames(previous))); err != nil {
		return nil, exit.Environment(fmt.Errorf("the baseline was not accepted: %w; make %s writable or free some space, and try again", err, dir.Path))
	}
	return notes, nil
}

// save copies the files that the profile refers to, which a baseline needs to run, and then writes the baseline. The
// copies replace nothing, so they do not change the previous one.
func save(dir owned.Dir, b NewBaseline, unlisted []string) error {
	// Files that are in dir already may be the user's own, so they are not listed as copies.
	existing := slices.DeleteFunc(traffic.FileNames(b.Profile), func(name string) bool { return !fspath.Exists(filepath.Join(dir.Path, name)) })
	kept, err := b.Files.Keep(dir.Path, b.Profile)
	if err != nil {
		return err
	}

	kept, ofScenarios, err := keepTraffic(dir.Path, kept)
	if err != nil {
		return err
	}

	used := append(traffic.FileNames(kept), ofScenarios...)
	copied := slices.DeleteFunc(slices.Clone(used), func(name string) bool { return slices.Contains(existing, name) })
	content := gate.Content{Profile: profile.Marshal(kept), Runs: b.Runs, Used: used, Copied: copied, Unlisted: unlisted}
	return gate.Accept(dir, content, b.Acceptance)
}

// keepTraffic copies the traffic files of a profile's scenarios into dir, under names that follow from their content.
func keepTraffic(dir string, p *profile.Profile) (kept *profile.Profile, names []string, err error) {
	kept = p.WithTrafficAt(func(name string) string {
		path, _ := recording.SplitName(name)
		data, readErr := os.ReadFile(path)
		if readErr != nil {
			err = errors.Join(err, readErr)
			return name
		}

		copied := fmt.Sprintf("traffic-%.8x%s", sha256.Sum256(data), filepath.Ext(path))
		names = append(names, copied)
		err = errors.Join(err, os.MkdirAll(dir, 0o755), wholefile.Replace(filepath.Join(dir, copied), wholefile.Public, wholefile.Bytes(data)))
		return copied + strings.TrimPrefix(name, path)
	})
	return kept, names, err
}
