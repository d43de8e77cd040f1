package upgrade

import (
	"encoding/json"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/secret"
	"spillway/internal/upgrade/retired"
)

// ReadResult reads a result.json, given its path or its directory. It returns result.ErrSchema for a file
// that is no result, or has another schema version. The stored verdict stays, unless the run exited as interrupted.
func ReadResult(path string) (*result.Result, error) {
	r, err := readUnmasked(path)
	if err == nil {
		maskSecrets(r)
	}
	return r, err
}

// ReadWithoutProfile is like ReadResult, for a list of thousands of runs. It drops the profile, whose masking takes most
// of the time, and returns the settings apart; they hold no text of the user's.
func ReadWithoutProfile(path string) (*result.Result, describe.Settings, error) {
	r, err := readUnmasked(path)
	if err != nil {
		return nil, describe.Settings{}, err
	}

	settings := describe.RunSettings(r)
	r.Profile = nil
	maskSecrets(r)
	return r, settings, nil
}

// storedKeys has the keys of a result that today's types lack, or whose absence they do not show.
type storedKeys struct {
	RetryStorm map[string]any `json:"retry_storm"`
	Observed   any            `json:"observed"`
	Service    struct {
		LatencyEnd *string `json:"latency_end"`
	} `json:"service"`
	Findings []struct {
		Message string `json:"message"`
	} `json:"findings"`
	Profile any `json:"profile"`
}

func readUnmasked(path string) (*result.Result, error) {
	r, text, err := result.Read(path)
	if err != nil {
		return nil, err
	}
	var stored storedKeys
	_ = textfile.JSON(text, &stored) // result.Read has decoded it

	for i := range stored.Findings {
		completeFinding(&r.Findings[i], stored.Findings[i].Message, r.Checks)
	}
	if keys, _ := stored.Profile.(map[string]any); keys[retired.FaultOrder] == retired.FaultOrderEnd {
		r.Profile, _ = json.Marshal(profile.Recorded(r.Profile)) // it has the faults in the order of the result, and always encodes
	}

	if _, hasSize := stored.RetryStorm["size_per_second"]; !hasSize {
		r.RetryStorm.SizePerSecond = r.RetryStorm.PeakReturnsPerSecond // that of the worst fault
	}
	if _, isUnderLoadOnly := stored.RetryStorm["recovery_at_least_seconds"]; !isUnderLoadOnly {
		discountLateRecoveries(r)
	}
	if stored.Observed == nil {
		deriveChecks(r)
	}
	if stored.Service.LatencyEnd == nil {
		deriveLatencyEnd(r)
	}
	if r.Run.ExitCode == result.ExitInterrupted { // c2ce80c7 and earlier called that a pass, or invalid
		r.Verdict = result.Interrupted
	}
	deriveBatches(r.Bottleneck)
	deriveExits(r)
	return r, nil
}

// maskSecrets masks what earlier releases stored, so that no report or baseline repeats it.
func maskSecrets(r *result.Result) {
	mask := func(text string) string { return secret.Mask("", text) }
	r.Profile = profile.RedactRecorded(r.Profile)
	for name, value := range r.Run.Labels {
		r.Run.Labels[name] = secret.Mask(name, value)
	}
	for i := range r.Checks {
		r.Checks[i].Evidence = mask(r.Checks[i].Evidence)
	}
	for i := range r.Findings {
		r.Findings[i].Redact(mask)
	}
}
