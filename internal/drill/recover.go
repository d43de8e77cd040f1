package drill

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/profiles"
)

// RecoverBuiltIn returns the answer of the built-in drills whose runs are in dir. It returns nil if dir has no
// run, or one of another kind.
func RecoverBuiltIn(dir string) (*Answer, error) {
	files, _ := fs.Glob(os.DirFS(dir), "*/"+result.FileResult) // the pattern is valid
	isOther := func(file string) bool {
		return !IsRandom(file) && !slices.Contains(profiles.Drills(), filepath.Dir(file))
	}
	if len(files) == 0 || slices.ContainsFunc(files, isOther) {
		return nil, nil
	}
	var results []Result
	for _, file := range files {
		res, err := upgrade.ReadResult(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		if res.Service != nil { // some drills of a service have the names of built-in ones
			return nil, nil
		}
		results = append(results, resultOfRun(filepath.Dir(file), res))
	}
	a := BuiltInAnswer(results, nil)
	a.Incomplete = "the directory has only runs, so drills that were skipped or not run are missing"
	return a, nil
}

// AnswerOfRun returns the answer of a single drill, as far as its run tells it. res is nil if it has none.
func AnswerOfRun(name string, res *result.Result) json.Marshaler {
	o := NewResult(name, nil, nil, 0)
	if res != nil {
		o = resultOfRun(name, res)
	}
	return &Answer{Report: Report{Drills: []Result{o}}}
}

func resultOfRun(name string, res *result.Result) Result {
	return NewResult(name, res, nil, res.Run.FinishedAt.Sub(res.Run.StartedAt).Seconds())
}
