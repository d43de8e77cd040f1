package gaterun

import (
	"io"

	"spillway/internal/loader"
	"spillway/internal/profile"
)

// Input says where the candidate's profile comes from.
type Input struct {
	Loader    *loader.Loader
	Profile   string // as the user has named it
	Stdin     io.Reader
	Overrides loader.Overrides
}

// loadCandidate reads the candidate's profile. setsDrain reports whether the user has set its drain.timeout.
// If isStored, its file has every key, so only a flag counts.
func (in Input) loadCandidate(isStored bool) (p *profile.Profile, setsDrain bool, err error) {
	source, err := in.Loader.Source(in.Profile, in.Stdin)
	if err != nil {
		return nil, false, err
	}
	if p, err = in.Loader.ToRun(source, in.Overrides); err != nil {
		return nil, false, err
	}
	if _, err := loader.Question(source, nil); err != nil {
		return nil, false, err
	}
	if isStored {
		source = profile.Source{}
	}
	sets, err := in.Overrides.Settings()
	return p, loader.SetsDrainTimeout(source, sets), err
}

// Sides are what a gate runs.
type Sides struct {
	Profiles  map[string]*profile.Profile // by side: compare.A is the baseline
	written   map[string]*profile.Profile // the same with each side's own load and section plan
	setsDrain bool                        // see Input.loadCandidate
}

// hasDefaultDrain reports whether spillway may choose the drain of a side. It also goes by the value, since
// a stored baseline has every key.
func (s Sides) hasDefaultDrain(p *profile.Profile) bool {
	drainTimeout, _ := profile.FieldAt("drain.timeout")
	usualDrain, _ := profile.ParseDuration(drainTimeout.Default)
	return !s.setsDrain && p.Drain.Timeout == usualDrain
}
