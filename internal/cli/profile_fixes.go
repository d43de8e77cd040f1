package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// refusedProfileError is an invalid profile, with the flags that would make it valid.
type refusedProfileError struct {
	problems profile.Problems
	fixes    [][]profile.Set // alternatives; see verifiedFixes
	flags    []string        // each fix, as the command takes it
}

func (e *refusedProfileError) Error() string {
	text := fmt.Sprintf("%s in the profile:\n%v", result.Plural(len(e.problems), "problem"), e.problems)
	if len(e.flags) > 0 {
		text += "\nThis would work: " + strings.Join(e.flags, "\n             or: ")
	}
	return text
}

func (e *refusedProfileError) Unwrap() error { return e.problems }

const (
	// maxAlternatives is the number of fixes that a refusal prints: one for each of two conflicting keys.
	maxAlternatives = 2
	// maxFixRounds limits how often a fix may uncover another problem, such as the next cell of a sweep.
	maxFixRounds = 20
)

// verifiedFixes returns alternative lists of overrides that solve all problems: try has accepted each.
func verifiedFixes(problems profile.Problems, try func([]profile.Set) error) (fixes [][]profile.Set) {
	for alternative := range maxAlternatives {
		fix := completeFix(problems, alternative, try)
		if fix != nil && !slices.ContainsFunc(fixes, func(other []profile.Set) bool { return slices.Equal(fix, other) }) {
			fixes = append(fixes, fix)
		}
	}
	return fixes
}

// completeFix applies the given alternative of each problem's fixes until try accepts the result. It
// returns nil if a problem has no fix.
func completeFix(problems profile.Problems, alternative int, try func([]profile.Set) error) (fix []profile.Set) {
	for range maxFixRounds {
		before := slices.Clone(fix)
		for _, p := range slices.Backward(problems) { // the first problem wins, and the next round sees what remains
			if len(p.Fixes) == 0 {
				return nil
			}
			fix = mergeSets(fix, p.Fixes[min(alternative, len(p.Fixes)-1)])
		}
		if slices.Equal(fix, before) {
			return nil
		}
		err := try(fix)
		if err == nil {
			return fix
		}
		if !errors.As(err, &problems) {
			return nil
		}
	}
	return nil
}

// mergeSets returns sets with later, which replaces the overrides of the same keys.
func mergeSets(sets, later []profile.Set) []profile.Set {
	sets = slices.DeleteFunc(slices.Clone(sets), func(s profile.Set) bool { return overridesKey(later, s.Path) })
	return append(sets, later...)
}

func overridesKey(sets []profile.Set, path string) bool {
	return slices.ContainsFunc(sets, func(s profile.Set) bool { return s.Path == path })
}

// withFix returns the overrides of the command line with the flags of a fix appended.
func (o overrides) withFix(fix []profile.Set) overrides {
	for _, s := range fix {
		if o.shortcutOf(s.Path) != "" {
			o.flags = append(slices.Clone(o.flags), s)
		} else {
			o.sets = append(slices.Clone(o.sets), s.Path+"="+s.Value)
		}
	}
	return o
}

// flagsOf formats a fix as flags for a shell.
func (o overrides) flagsOf(fix []profile.Set) string {
	flags := make([]string, len(fix))
	for i, s := range fix {
		flags[i] = "--set " + profile.ShellWord(s.Path+"="+s.Value)
		if name := o.shortcutOf(s.Path); name != "" {
			flags[i] = "--" + name + " " + profile.ShellWord(s.Value)
		}
	}
	return strings.Join(flags, " ")
}

// shortcutOf returns the name of the command's flag for a profile key, or "" if it has only --set.
func (o overrides) shortcutOf(path string) string {
	for _, s := range shortcuts {
		if o.hasShortcuts && s.path == path {
			return s.name
		}
	}
	return ""
}
