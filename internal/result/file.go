package result

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/secret"
)

// Names of the files in a run's directory.
const (
	FileResult   = "result.json"
	FileProfile  = "profile.yaml"
	FileSeries   = "series.csv"
	FileReport   = "report.html"
	FileReceipts = "remote-write.log" // what receivers have accepted of the live run
	DirLatency   = "latency"
	DirStackLogs = "stack-logs" // server logs
)

// ErrSchema is returned by ReadWith for a file that is not a result or has another schema version.
var ErrSchema = errors.New("not a supported result file")

// maxBytes limits the size of a result.json that is read. A typical one has tens of kilobytes.
const maxBytes = 64 << 20

// Checker makes the checks of a result of a release that stored none.
type Checker func(*Result, *profile.Profile) Checks

// ReadWith reads a result.json for upgrade.ReadResult, given its path or its directory. It returns ErrSchema for another
// schema version. Unknown keys are ignored, since a later build may add keys to the same version.
func ReadWith(path string, check Checker) (*Result, error) {
	r, err := readUnmasked(path, check)
	if err == nil {
		r.redact()
	}
	return r, err
}

// ReadWithoutProfile is like ReadWith, but drops the profile, whose masking takes most of the time. It
// returns the settings apart; they hold no text of the user's.
func ReadWithoutProfile(path string, check Checker) (*Result, Settings, error) {
	r, err := readUnmasked(path, check)
	if err != nil {
		return nil, Settings{}, err
	}
	settings := r.Settings()
	r.Profile = nil
	r.redact()
	return r, settings, nil
}

func readUnmasked(path string, check Checker) (*Result, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, FileResult)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read-only
	r, err := decode(io.LimitReader(f, maxBytes), check)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	r.Dir = filepath.Dir(path)
	return r, nil
}

// decode checks the schema version first, since another version may use other types.
func decode(from io.Reader, check Checker) (*Result, error) {
	data, err := io.ReadAll(from)
	if err != nil {
		return nil, err
	}
	var head struct {
		Schema     string `json:"schema"`
		RetryStorm any    `json:"retry_storm"`
		Observed   any    `json:"observed"`
		Service    any    `json:"service"`
	}
	if err := textfile.JSON(data, &head); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	if head.Schema != Schema {
		return nil, fmt.Errorf("%w: schema is %q, want %q", ErrSchema, head.Schema, Schema)
	}
	r := new(Result)
	if err := textfile.JSON(data, r); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	// Results of earlier releases have no storm size. The peak of their worst fault stands in for
	// it.
	storm, _ := head.RetryStorm.(map[string]any)
	if _, measured := storm["size_per_second"]; !measured {
		r.RetryStorm.SizePerSecond = r.RetryStorm.PeakReturnsPerSecond
	}
	if _, underLoadOnly := storm["recovery_at_least_seconds"]; !underLoadOnly {
		r.discountLateRecoveries()
	}
	if head.Observed == nil {
		r.upgrade(check)
	}
	if service, _ := head.Service.(map[string]any); service["latency_end"] == nil {
		r.deriveLatencyEnd()
	}
	r.Bottleneck.deriveBatches()
	r.deriveExits()
	r.deriveFindingChecks()
	return r, nil
}

// redact masks the secrets that earlier versions stored, so that no report or baseline repeats them.
func (r *Result) redact() {
	r.Profile = profile.RedactRecorded(r.Profile)
	for name, value := range r.Run.Labels {
		r.Run.Labels[name] = secret.Mask(name, value)
	}
	for i := range r.Checks {
		r.Checks[i].Evidence = secret.Mask("", r.Checks[i].Evidence)
	}
}

// upgrade completes a result of a release that recorded neither what it observed nor its checks
// (up to fac2fe9b), from what the result and its profile show. The stored verdict stays.
func (r *Result) upgrade(check Checker) {
	r.Observed = SeeAll
	p := profile.Recorded(r.Profile)
	if p.Service.Configured() {
		r.Observed &^= SeeHandlers | SeeInternals
		if s := r.Service; s == nil || s.Observed != ObservedWire || s.Incomplete != "" {
			r.Observed &^= SeeDeliveries | SeeAcks | SeeUnacked
		}
		if _, unnamed := r.FindingMessage(CodeEventsUnnamed); unnamed || !p.Service.Done.CountsEffects() {
			r.Observed &^= SeeDuplicates
		}
		if p.Unchecked() {
			r.Observed &^= SeeEffects | SeeDuplicates
		}
	}
	if r.Messages.Settled > 0 {
		r.Observed &^= SeeEffects | SeeDuplicates
	}
	r.OmitUnobserved()
	for i, t := range r.Thresholds { // one that was met by a count that nobody made
		if parsed, err := profile.ParseThreshold(t.Expression); err == nil && !r.Known(parsed.Path) {
			r.Thresholds[i] = ThresholdOutcome{Expression: t.Expression}
		}
	}
	r.Checks = check(r, p)
	if b := r.Bottleneck; b != nil && b.Name == BottleneckUnclear {
		for _, f := range r.Faults {
			b.Faults = append(b.Faults, f.Kind)
		}
		b.Faults = slices.Compact(slices.Sorted(slices.Values(b.Faults)))
	}
}
