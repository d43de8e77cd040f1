package gaterun

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/result"
	"spillway/internal/sys/owned"
	"spillway/internal/validate/values"
)

// fileValues, in the directory of a candidate's run, has the values.Findings up to its pair. It has no rows.
const fileValues = "values.json"

// keptValues has the rows and events of the current pair, in memory only.
type keptValues struct {
	series values.Series
	runs   map[string]*values.Run // by the id of the run
	redact func(string) string
	dirAt  func(path string) owned.Dir
}

func (k *keptValues) keep(runID string, run *values.Run) { k.runs[runID] = run }

// comparePair implements gate.Gate.CompareValues. For a pair that an earlier command made, it reads what that found.
func (k *keptValues) comparePair(baseline, candidate *result.Result, successors map[string]string) (values.Findings, error) {
	defer clear(k.runs)
	file := filepath.Join(candidate.Dir, fileValues)
	base := k.runs[baseline.Run.ID]
	change := k.runs[candidate.Run.ID]
	if base == nil || change == nil || baseline.Run.Seed != candidate.Run.Seed {
		var stored values.Findings
		if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &stored) == nil { // otherwise the pair adds nothing
			k.series = values.Series{Findings: stored}
		}
		return k.redacted(), nil
	}
	k.series.Add(candidate.Run.Seed, base, change, successors)
	found := k.redacted()
	text, err := json.MarshalIndent(found, "", "  ")
	if err != nil {
		return found, err
	}
	return found, k.dirAt(candidate.Dir).Write(owned.File{Name: fileValues, Data: text})
}

// redacted returns the findings without secrets. The name of a path has the keys of a document.
func (k *keptValues) redacted() values.Findings {
	found := k.series.Findings
	for _, names := range []*[]string{&found.Compared, &found.Omitted, &found.Entangled, &found.Added} {
		*names = slices.Clone(*names)
		for i, name := range *names {
			(*names)[i] = k.redact(name)
		}
	}
	found.Changed = slices.Clone(found.Changed)
	for i, c := range found.Changed {
		found.Changed[i].Name = k.redact(c.Name)
		found.Changed[i].Example = k.redact(c.Example)
	}
	return found
}
