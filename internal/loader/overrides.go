package loader

import (
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Overrides are the settings that a command line applies to a profile, in ascending precedence.
type Overrides struct {
	URI         BrokerURI
	Environment []profile.Set // shortcut flags set in the environment
	Sets        []string      // --set
	Flags       []profile.Set // shortcut flags on the command line

	Shortcuts map[string]string // the name of the command's flag for each profile key that has one
}

// BrokerURI describes the address of the broker, whose scheme chooses the broker by default.
type BrokerURI struct {
	Broker        string // "" without an address, or with an unknown scheme
	Origin        string // the flag or variable that has the address
	OnCommandLine bool
}

// WithFlags returns the overrides with further settings of the highest precedence.
func (o Overrides) WithFlags(sets ...profile.Set) Overrides {
	o.Flags = slices.Concat(o.Flags, sets)
	return o
}

// Settings returns the settings in ascending precedence. The broker of an explicit --uri overrides
// $SPILLWAY_BROKER.
func (o Overrides) Settings() ([]profile.Set, error) {
	sets, err := ParseSets(o.Sets)
	if err != nil {
		return nil, err
	}
	environment := o.Environment
	if o.URI.OnCommandLine {
		environment = slices.DeleteFunc(slices.Clone(environment), func(s profile.Set) bool { return s.Path == "broker" })
	}
	return slices.Concat(environment, sets, o.Flags), nil
}

// ParseSets parses the values of --set.
func ParseSets(texts []string) ([]profile.Set, error) {
	sets := make([]profile.Set, 0, len(texts))
	for _, text := range texts {
		s, err := profile.ParseSet(text)
		if err != nil {
			return nil, err
		}
		sets = append(sets, s)
	}
	return sets, nil
}

// SetsDrainTimeout reports whether the user has set drain.timeout, which a run then never exceeds.
func SetsDrainTimeout(source profile.Source, sets []profile.Set) bool {
	inProfile := slices.Contains(profile.ExplicitKeys(source), "drain.timeout")
	return inProfile || slices.ContainsFunc(sets, func(s profile.Set) bool { return IsAtOrBelow(s.Path, "drain") })
}

// SetsServiceCount reports whether a profile or its overrides set service.count.
func SetsServiceCount(source profile.Source, sets []profile.Set) bool {
	const key = "service.count"
	return slices.Contains(profile.ExplicitKeys(source), key) || slices.ContainsFunc(sets, func(s profile.Set) bool { return IsAtOrBelow(key, s.Path) })
}

// States reports whether a setting gives a key, by its own path or in the value of its section.
func States(sets []profile.Set, key string) bool {
	section, name, _ := strings.Cut(key, ".")
	return slices.ContainsFunc(sets, func(s profile.Set) bool {
		return s.Path == key || (s.Path == section && strings.Contains(s.Value, name))
	})
}

// SetsKey reports whether the value of a --set flag sets a key, or an item of it.
func SetsKey(set, key string) bool {
	return strings.HasPrefix(set, key+"=") || strings.HasPrefix(set, key+".")
}

// IsAtOrBelow reports whether path is a key of a profile, or lies below that key.
func IsAtOrBelow(path, key string) bool { return path == key || strings.HasPrefix(path, key+".") }
