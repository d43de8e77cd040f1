package gate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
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
	if err := completeAccept(dir); err != nil {
		return nil, err
	}
	return read(dir)
}

func read(dir string) (*Baseline, error) {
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

// gatedMedians returns the medians of the gated metrics that every run has.
func gatedMedians(runs []*result.Result) map[string]float64 {
	out := map[string]float64{}
	metrics := GatedMetrics(IsUserService(runs))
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
