package report

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"spillway/internal/drill"
	"spillway/internal/input/textfile"
	"spillway/internal/upgrade"
)

// FileSuite is the name of the page of a service's drills, next to their directories.
const FileSuite = "drills.html"

// ErrNoDrills is returned for a directory that is not the output of a drill command.
var ErrNoDrills = errors.New("not a directory of drills")

// ReadDrills reads the output directory of a drill command: its answer.json, or without one its
// page and its runs. Errors wrap ErrNoDrills, or ErrNotAnswer for a damaged file, or come from the
// file system.
func ReadDrills(dir string) (*drill.Answer, error) {
	a, err := readSavedDrills(dir)
	if errors.Is(err, fs.ErrNotExist) {
		a, err = recoverDrills(dir)
	}
	if err != nil {
		return nil, err
	}
	for i := range a.Drills {
		o := &a.Drills[i]
		if res, err := upgrade.ReadResult(filepath.Join(dir, o.Name)); err == nil && o.RunID != "" && res.Run.ID != o.RunID {
			return nil, fmt.Errorf("%s: %w: a later command has replaced the run of %s, and saved no answer", dir, ErrNotAnswer, o.Name)
		}
	}
	return a, nil
}

func readSavedDrills(dir string) (*drill.Answer, error) {
	saved, err := ReadAnswer(dir)
	if err != nil {
		return nil, err
	}
	if saved.Command != drill.Command {
		return nil, ErrNoDrills
	}
	return decodeDrills(filepath.Join(dir, FileAnswer), saved.JSON)
}

func recoverDrills(dir string) (*drill.Answer, error) {
	path := filepath.Join(dir, FileSuite)
	page, err := textfile.ReadFile(path, maxAnswerBytes)
	if errors.Is(err, fs.ErrNotExist) {
		a, err := drill.RecoverBuiltIn(dir)
		if a == nil && err == nil {
			return nil, ErrNoDrills
		}
		return a, err
	}
	if err != nil {
		return nil, err
	}

	saved, err := upgrade.DrillsPage(dir, string(page), drill.AnswerOfRun)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, ErrNotAnswer, err)
	}
	return decodeDrills(path, saved)
}

func decodeDrills(path string, saved []byte) (*drill.Answer, error) {
	a, err := drill.ReadAnswer(saved)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, ErrNotAnswer, err)
	}
	return a, nil
}
