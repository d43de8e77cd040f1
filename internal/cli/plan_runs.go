package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// runs reads the results with their profiles.
func (f *planFlags) runs() (runs []plan.Run, err error) {
	for _, from := range f.from {
		folders, err := runsBelow(from)
		if err != nil {
			return nil, usageError(fmt.Errorf("--from %w", err))
		}
		for _, folder := range folders {
			r, err := result.Read(folder)
			if err != nil {
				return nil, invalidError(err)
			}
			measured, err := readProfile(filepath.Join(folder, result.FileProfile), nil)
			if err != nil {
				return nil, err
			}
			runs = append(runs, plan.Run{Result: r, Profile: measured})
		}
	}
	return runs, nil
}

// planBase is the profile that a plan begins with: that of the first run, changed by --set.
type planBase struct {
	file    string
	sets    []string // those of the user, after what they imply
	fixed   []string // paths that the user has set
	profile *profile.Profile
}

func newPlanBase(first plan.Run, texts []string) (*planBase, error) {
	sets, err := parseSets(texts)
	if err != nil {
		return nil, usageError(err)
	}
	b := &planBase{file: filepath.Join(first.Result.Dir, result.FileProfile)}
	for _, set := range sets {
		b.fixed = append(b.fixed, set.Path)
		b.sets = append(b.sets, impliedSets(&first.Profile.Workers, set)...)
	}
	b.sets = append(b.sets, texts...)
	b.profile, err = readProfile(b.file, b.sets)
	return b, err
}

// impliedSets keeps a saved profile valid, in which defaults no longer follow the prefetch since every key is written out.
func impliedSets(saved *profile.Workers, set profile.Set) (sets []string) {
	n, err := strconv.Atoi(set.Value)
	switch {
	case err != nil || n < 1: // reported by the profile's rules
	case set.Path == "workers.prefetch":
		sets = append(sets, fmt.Sprintf("workers.concurrency=%d", min(n, saved.Concurrency)), fmt.Sprintf("workers.ack_batch=%d", min(n, saved.AckBatch)))
	case (set.Path == "workers.concurrency" || set.Path == "workers.ack_batch") && n > saved.Prefetch:
		sets = append(sets, fmt.Sprintf("workers.prefetch=%d", n))
	}
	return sets
}

// complete adds to the question what the profile decides.
func (b *planBase) complete(ask *plan.Ask) error {
	load := &b.profile.Load
	if ask.Size != 0 && ask.Size != load.Size && slices.Contains(b.fixed, "load.size") {
		return fmt.Errorf("%w: --size and --set load.size differ; give one of them", errFlag)
	}
	ask.Fixed, ask.Size = b.fixed, cmp.Or(ask.Size, load.Size)
	if slices.Contains(b.fixed, "load.arrivals") {
		ask.Arrivals = load.Arrivals
	}
	return nil
}

var errNoResult = errors.New("there is no result.json; want the folder of a run, of several runs, or of a sweep")

// runsBelow returns the folders of runs in a folder, which may be one itself, in the order of their names. Those of the setting that
// a sweep recommends come first.
func runsBelow(path string) (folders []string, err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // a walk does not follow a link that it begins with
	}
	err = filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && entry.Name() == result.FileResult {
			folders = append(folders, filepath.Dir(file))
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(folders) == 0 {
		return nil, fmt.Errorf("%s: %w", path, errNoResult)
	}
	if best := recommended(path); best != "" {
		slices.SortStableFunc(folders, func(a, b string) int { return inside(b, best) - inside(a, best) })
	}
	return folders, err
}

// inside returns 1 for what lies in a folder, and 0 for the rest.
func inside(path, folder string) int {
	if strings.HasPrefix(path, folder+string(filepath.Separator)) {
		return 1
	}
	return 0
}

// recommended returns the folder of the cell that a sweep recommends, or that was the best before an undecided final; "" for what is no sweep, or
// one without a choice.
func recommended(dir string) string {
	data, err := os.ReadFile(filepath.Join(dir, fileSweep))
	if err != nil {
		return ""
	}
	var report struct {
		Choice  *sweep.Choice `json:"choice"`
		Outcome sweep.Outcome `json:"outcome"`
	}
	if json.Unmarshal(data, &report) != nil || report.Choice == nil {
		return ""
	}
	if report.Outcome != sweep.Recommended {
		return cellFolder(dir, report.Choice.Best)
	}
	return cellFolder(dir, report.Choice.Taken())
}
