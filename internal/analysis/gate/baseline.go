package gate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// Schema is the version of baseline.json that this build writes and reads.
const Schema = "spillway.baseline/1"

// File names in a baseline directory.
const (
	fileBaseline = "baseline.json"
	dirRuns      = "runs"
)

var (
	// ErrNoBaseline is returned by Open for a directory without a baseline.
	ErrNoBaseline = errors.New("holds no baseline; create one with --accept REASON")
	// ErrSchema is returned by Open for a baseline of another version.
	ErrSchema = errors.New("is a baseline that this build cannot read")
	// ErrExpired is returned by Baseline.Check after the expiry date.
	ErrExpired = errors.New("has expired; accept a new one with --accept REASON")
	// ErrNoReason is returned by Accept if no reason is given.
	ErrNoReason = errors.New("accepting a baseline requires a reason")
	// ErrInvalidBaseline is returned by Accept for runs that cannot serve as a baseline.
	ErrInvalidBaseline = errors.New("cannot serve as a baseline")
	// ErrNotBaselineDir is returned by Accept for a directory with runs that do not belong to a
	// baseline.
	ErrNotBaselineDir = errors.New("already exists and is not part of a baseline: choose another directory")
)

// Baseline is the reference for candidates: a profile and, optionally, results recorded with it.
// Users commit it to version control.
type Baseline struct {
	Schema   string       `json:"schema"`
	Accepted Acceptance   `json:"accepted"`
	History  []Acceptance `json:"history"`          // earlier acceptances, newest first
	Copies   []string     `json:"copies,omitempty"` // files of the profile that spillway copied into Dir

	Dir string `json:"-"`
}

// Acceptance records when and why a baseline was accepted.
type Acceptance struct {
	At       time.Time          `json:"at"`
	Until    time.Time          `json:"until"` // when the baseline expires
	Reason   string             `json:"reason"`
	Name     string             `json:"name"` // name of the profile
	Version  string             `json:"version"`
	Revision string             `json:"revision"`
	Runs     int                `json:"runs"`    // recorded runs; with 0, the profile is run in pairs with the candidate
	Medians  map[string]float64 `json:"medians"` // medians of the recorded runs, by path
}

// Open reads the baseline in dir. It returns ErrNoBaseline, ErrSchema or a file system error.
func Open(dir string) (*Baseline, error) {
	data, err := os.ReadFile(filepath.Join(dir, fileBaseline))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s %w", dir, ErrNoBaseline)
	}
	if err != nil {
		return nil, err
	}
	b := &Baseline{Dir: dir}
	if err := textfile.JSON(data, b); err != nil {
		return nil, fmt.Errorf("%s %w: %w", dir, ErrSchema, err)
	}
	if b.Schema != Schema {
		return nil, fmt.Errorf("%s %w: its schema is %q, want %q", dir, ErrSchema, b.Schema, Schema)
	}
	return b, nil
}

// Check returns ErrExpired if the baseline has expired. Expiry forces a periodic review.
func (b *Baseline) Check(now time.Time) error {
	if now.After(b.Accepted.Until) {
		return fmt.Errorf("%s, accepted on %s, %w", b.Dir, b.Accepted.At.Format(time.DateOnly), ErrExpired)
	}
	return nil
}

// Profile returns the path of the baseline's profile.
func (b *Baseline) Profile() string { return filepath.Join(b.Dir, result.FileProfile) }

// Runs loads the recorded results. The error wraps compare.ErrNoRuns when there are none.
func (b *Baseline) Runs() (compare.Side, error) {
	if b.Accepted.Runs == 0 {
		return compare.Side{}, fmt.Errorf("%s %w, only a profile to run in pairs with the candidate: omit --results", b.Dir, compare.ErrNoRuns)
	}
	return compare.Load(filepath.Join(b.Dir, dirRuns))
}

// Accept writes a new baseline to dir and moves the previous acceptance to its history. It fills in
// Medians and Runs from runs, which may be empty. It returns ErrNoReason, ErrInvalidBaseline,
// ErrNotBaselineDir, ErrSchema or a file system error.
func Accept(dir string, profile []byte, runs []*result.Result, acceptance Acceptance) error {
	if acceptance.Reason == "" {
		return ErrNoReason
	}
	for i, r := range runs {
		why := unusableReason(r)
		if slices.ContainsFunc(runs[:i], func(other *result.Result) bool { return other.Run.ID == r.Run.ID }) {
			why = "it is a duplicate"
		}
		if why != "" {
			return fmt.Errorf("run %s %w: %s", r.Run.ID, ErrInvalidBaseline, why)
		}
	}
	next, err := prepareDir(dir)
	if err != nil {
		return err
	}
	acceptance.Runs = len(runs)
	acceptance.Medians = gatedMedians(runs)
	next.Accepted = acceptance
	for i, r := range runs {
		run := filepath.Join(dir, dirRuns, fmt.Sprintf("%02d", i+1))
		if err := os.MkdirAll(run, 0o755); err != nil {
			return err
		}
		if err := result.Write(run, r); err != nil {
			return err
		}
	}
	return errors.Join(os.WriteFile(next.Profile(), profile, 0o644), next.write())
}

func (b *Baseline) write() error {
	data, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.Dir, fileBaseline), append(data, '\n'), 0o644)
}

// unusableReason returns why a run cannot be part of a baseline, or "" if it can.
func unusableReason(r *result.Result) string {
	switch {
	case r.BrokeGuarantee():
		return "it broke a guarantee: " + cmp.Or(r.FirstError(), "see its exit code")
	case !r.Measured():
		return "it is invalid or was interrupted"
	default:
		return ""
	}
}

// prepareDir prepares dir for a new baseline and returns that baseline with the inherited history. It
// removes only the previous baseline's runs.
func prepareDir(dir string) (*Baseline, error) {
	runs := filepath.Join(dir, dirRuns)
	previous, err := Open(dir)
	switch {
	case errors.Is(err, ErrNoBaseline):
		if _, err := os.Lstat(runs); err == nil {
			return nil, fmt.Errorf("%s %w", runs, ErrNotBaselineDir)
		}
		return &Baseline{Schema: Schema, History: []Acceptance{}, Dir: dir}, os.MkdirAll(dir, 0o755)
	case err != nil:
		return nil, err
	default:
		previous.History = append([]Acceptance{previous.Accepted}, previous.History...)
		return previous, os.RemoveAll(runs)
	}
}

// gatedMedians returns the medians of the gated metrics that every run has.
func gatedMedians(runs []*result.Result) map[string]float64 {
	out := map[string]float64{}
	metrics := append(GatedMetrics(IsUserService(runs)), compare.Metric{Path: result.UnsmoothedStormPath})
	for _, t := range tailMetrics(runs) {
		metrics = append(metrics, compare.Metric{Path: t.path})
	}
	for _, m := range metrics {
		if values, missing := m.Values(runs); len(values) > 0 && missing == 0 {
			out[m.Path] = stats.Median(values)
		}
	}
	return out
}
