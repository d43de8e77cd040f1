package loader

import (
	"errors"
	"slices"
	"strings"

	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
)

// SweepBase returns the profile that has a sweep's name and axes. It is never run, so it may conflict
// with a key that every cell replaces, as with --set workers.concurrency=64 --vary workers.prefetch=64,128.
func (l *Loader) SweepBase(source profile.Source, o Overrides) (*profile.Profile, error) {
	base, err := l.withFiles(source, o)
	refused, ok := errors.AsType[*RefusedError](err)
	if !ok || len(refused.fixes) == 0 {
		return base, err
	}
	fixed, fixedErr := l.withFiles(source, o.withFix(refused.fixes[0]))
	if fixedErr != nil || !slices.ContainsFunc(fixed.Sweep.Vary, func(axis profile.Axis) bool { return overridesKey(refused.fixes[0], axis.Key) }) {
		return nil, err
	}
	return fixed, nil
}

// FixAllCells replaces the flags in the error of one cell by flags that make every cell valid.
// o has the overrides that the cells share.
func FixAllCells(err error, s *sweep.Series, source profile.Source, o Overrides) {
	refused, ok := errors.AsType[*RefusedError](err)
	if !ok {
		return
	}
	try := func(fix []profile.Set) error {
		for _, c := range s.Cells {
			cell := o
			cell.Flags = slices.Concat(o.Flags, c.Sets(s.Axes), fix)
			if _, err := applyOverrides(source, cell); err != nil {
				return err
			}
		}
		return nil
	}
	refused.Flags = nil
	for _, fix := range verifiedFixes(refused.problems, try) {
		if flags := sweepFlagsOf(fix, s.Axes, try); flags != "" {
			refused.Flags = append(refused.Flags, flags)
		}
	}
}

// sweepFlagsOf formats a fix for a sweep. In an axis, the fix replaces only the values that are
// invalid. The result is "" if nothing would be left to vary.
func sweepFlagsOf(fix []profile.Set, axes []profile.Axis, try func([]profile.Set) error) string {
	var vary []string
	sets := fix
	for _, axis := range profile.RedactedAxes(axes) {
		values := axis.Values
		if i := slices.IndexFunc(fix, func(s profile.Set) bool { return s.Path == axis.Key }); i >= 0 {
			values = validValues(axis, fix[i].Value, func(value string) bool {
				return try(mergeSets(fix, []profile.Set{{Path: axis.Key, Value: value}})) == nil
			})
		}
		if len(values) > 1 {
			vary = append(vary, "--vary "+profile.ShellWord(axis.Key+"="+strings.Join(values, ",")))
			sets = slices.DeleteFunc(slices.Clone(sets), func(s profile.Set) bool { return s.Path == axis.Key })
		}
	}
	flags := Overrides{}.flagsOf(sets)
	switch {
	case len(vary) == 0:
		return ""
	case slices.ContainsFunc(axes, func(axis profile.Axis) bool { return overridesKey(fix, axis.Key) }):
		return strings.TrimSpace(flags+" "+strings.Join(vary, " ")) + ", and no other --vary"
	default:
		return flags
	}
}

// validValues returns the values of an axis, with replacement in place of those that are invalid.
func validValues(axis profile.Axis, replacement string, valid func(value string) bool) (values []string) {
	for _, value := range axis.Values {
		if !valid(value) {
			value = replacement
		}
		if !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	return values
}
