// Package loader reads the profile that a command names, applies the overrides of its command line, and
// reads the files that the profile refers to. For an invalid profile, it finds flags that would work.
// Its errors have an exit code.
package loader

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/sys/interrupt"
	"spillway/internal/traffic"
	"spillway/profiles"
)

// Stdin is the argument that names standard input as the profile.
const Stdin = "-"

// Loader loads the profiles that one command runs.
type Loader struct {
	Files       traffic.Files     // receives the files that the profiles refer to
	Interrupted <-chan struct{}   // ends a read that blocks; may be nil
	Notify      func(line string) // receives the notices about each profile, also repeated ones
}

// Load returns the profile that an argument names, ready to run.
func (l *Loader) Load(arg string, stdin io.Reader, o Overrides) (*profile.Profile, error) {
	source, err := l.Source(arg, stdin)
	if err != nil {
		return nil, err
	}
	return l.ToRun(source, o)
}

// Source reads the profile that an argument names; "-" is standard input. An interrupt
// aborts it, since the input may be a terminal.
func (l *Loader) Source(arg string, stdin io.Reader) (profile.Source, error) {
	return interrupt.Call(l.Interrupted, func() (profile.Source, error) { return Resolve(arg, stdin) })
}

// ToRun is like withFiles, but also passes the profile's notices to Notify.
func (l *Loader) ToRun(source profile.Source, o Overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	p, err := l.withFiles(source, o, extraChecks...)
	if err != nil {
		return nil, err
	}
	if err := checkMaskedOverrides(p, o); err != nil {
		return nil, err
	}

	for _, line := range Notices(l.Files, source, p) {
		l.Notify(line)
	}
	return p, nil
}

// withFiles is like Parse, but also reads the files that the profile refers to.
func (l *Loader) withFiles(source profile.Source, o Overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	return interrupt.Call(l.Interrupted, func() (*profile.Profile, error) {
		return Parse(source, o, append(extraChecks, l.Files.Reader(Dir(source)), process.Check(nil))...)
	})
}

// Resolve is Loader.Source, but no interrupt aborts it.
func Resolve(arg string, stdin io.Reader) (profile.Source, error) {
	var source profile.Source
	var err error
	if arg == Stdin {
		source, err = profiles.Read("stdin", stdin)
	} else {
		source, err = profiles.Resolve(arg)
	}
	if err != nil {
		return profile.Source{}, exit.Usage(err)
	}
	return source, nil
}

// Dir returns the directory that a profile's relative paths start from: its own, or the
// working directory for standard input.
func Dir(source profile.Source) string { return filepath.Dir(source.Name) }

// Parse applies overrides and validates the profile. The usage error lists one problem per
// line, so that an editor can jump to the positions, and then the flags that would work.
func Parse(source profile.Source, o Overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	p, err := applyOverrides(source, o, extraChecks...)
	problems, ok := errors.AsType[profile.Problems](err)
	if !ok {
		return p, err
	}
	refused := &RefusedError{problems: problems}
	refused.fixes = verifiedFixes(problems, func(fix []profile.Set) error {
		_, err := applyOverrides(source, o.withFix(fix), extraChecks...)
		return err
	})
	for _, fix := range refused.fixes {
		refused.Flags = append(refused.Flags, o.flagsOf(fix))
	}
	return nil, exit.Usage(refused)
}

// applyOverrides is Parse, but returns the problems of an invalid profile as they are.
func applyOverrides(source profile.Source, o Overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	settings, err := o.Settings()
	if err != nil {
		return nil, exit.Usage(err)
	}
	if o.URI.Broker != "" && !slices.Contains(profile.ExplicitKeys(source), "broker") {
		settings = append([]profile.Set{{Path: "broker", Value: o.URI.Broker, Origin: o.URI.Origin}}, settings...) // lowest precedence
	}
	p, err := profiles.Parse(source, settings, append(extraChecks, result.CheckThresholds)...)
	if err != nil {
		return nil, err
	}
	return withOwnSecrets(p, source), nil
}

// Read parses a profile file or built-in profile with --set applied, without reading the
// files that it refers to.
func Read(arg string, sets []string) (*profile.Profile, error) {
	source, err := profiles.Resolve(arg)
	if err != nil {
		return nil, exit.Usage(err)
	}
	return Parse(source, Overrides{Sets: sets})
}

// Notices returns what a user should know about a valid profile and its files.
func Notices(files traffic.Files, source profile.Source, p *profile.Profile) []string {
	return slices.Concat(files.Describe(p), Warnings(p), profile.HeaderWarnings(source, p), process.Warnings(&p.Service),
		describeAdaptations(p), p.AdjustmentNotes(), p.VersionWarnings())
}

// Warnings returns a line for each value of a profile that probably means something else.
func Warnings(p *profile.Profile) (lines []string) {
	for _, warning := range p.Warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}

// describeAdaptations returns a line for each change that adapted a built-in profile to its broker.
func describeAdaptations(p *profile.Profile) (lines []string) {
	for _, change := range p.Adapted {
		lines = append(lines, fmt.Sprintf("%s %s: %s", p.Name, p.AdaptedTo(), result.Plain(change)))
	}
	return lines
}

// Question returns the profile with the settings of its section plan and of --set, or nil without that section. See
// profile.ParsePlan.
func Question(source profile.Source, texts []string) (*profile.Profile, error) {
	sets, err := ParseSets(texts)
	if err != nil {
		return nil, exit.Usage(err)
	}
	p, err := profile.ParsePlan(source, sets, result.CheckThresholdIn)
	if problems, isInvalid := errors.AsType[profile.Problems](err); isInvalid {
		return nil, exit.Usage(&RefusedError{problems: problems})
	}
	return p, err
}
