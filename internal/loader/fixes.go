package loader

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// RefusedError is an invalid profile, with the flags that would make it valid.
type RefusedError struct {
	problems profile.Problems
	fixes    [][]profile.Set // alternatives; see verifiedFixes
	Flags    []string        // each fix, as the command takes it
}

func (e *RefusedError) Error() string {
	text := fmt.Sprintf("%s in the profile:\n%v", result.Plural(len(e.problems), "problem"), e.problems)
	if len(e.Flags) > 0 {
		text += "\nThis would work: " + strings.Join(e.Flags, "\n             or: ")
	}
	return text
}

func (e *RefusedError) Unwrap() error { return e.problems }

const (
	// maxAlternatives is the number of fixes that a refusal prints: one for each of two conflicting keys.
	maxAlternatives = 2
	// maxFixRounds limits how often a fix may uncover another problem, such as the next cell of a sweep.
	maxFixRounds = 20
)

// verifiedFixes returns alternative lists of overrides, each of which solves all problems. try reports
// whether the profile is valid with a list.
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

// mergeSets appends later to sets. An override in later replaces one of the same key in sets.
func mergeSets(sets, later []profile.Set) []profile.Set {
	sets = slices.DeleteFunc(slices.Clone(sets), func(s profile.Set) bool { return overridesKey(later, s.Path) })
	return append(sets, later...)
}

func overridesKey(sets []profile.Set, path string) bool {
	return slices.ContainsFunc(sets, func(s profile.Set) bool { return s.Path == path })
}

// withFix returns the overrides of the command line with the flags of a fix appended.
func (o Overrides) withFix(fix []profile.Set) Overrides {
	for _, s := range fix {
		if o.Shortcuts[s.Path] != "" {
			o.Flags = append(slices.Clone(o.Flags), s)
		} else {
			o.Sets = append(slices.Clone(o.Sets), s.Path+"="+s.Value)
		}
	}
	return o
}

// flagsOf formats a fix as flags for a shell.
func (o Overrides) flagsOf(fix []profile.Set) string {
	flags := make([]string, len(fix))
	for i, s := range fix {
		flags[i] = "--set " + profile.ShellWord(s.Path+"="+s.Value)
		if name := o.Shortcuts[s.Path]; name != "" {
			flags[i] = "--" + name + " " + profile.ShellWord(s.Value)
		}
	}
	return strings.Join(flags, " ")
}
