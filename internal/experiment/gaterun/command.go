package gaterun

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/sut/process"
	"spillway/internal/sys/fspath"
)

// commandKeys are the profile keys that start the user's code. In a baseline they name the build of
// the target branch, and in the candidate's profile that of the change.
var commandKeys = []string{"service.command", "effect.command"}

// dirKey is the key of the service's directory, which can also select a build.
const dirKey = "service.dir"

// commandsOf returns the fields of commandKeys, in the same order.
func commandsOf(p *profile.Profile) []*[]string {
	return []*[]string{&p.Service.Command, &p.Effect.Command}
}

// SetsCommand reports whether the value of a --set flag changes a command that starts the user's code.
func SetsCommand(set string) bool {
	return slices.ContainsFunc(commandKeys, func(key string) bool { return loader.SetsKey(set, key) })
}

// OnlyCommandsDiffer reports whether the sides of a gate differ in their builds and nothing else.
// Accepting the candidate's profile would then change nothing.
func OnlyCommandsDiffer(settings []compare.Difference) bool {
	isOtherKey := func(d compare.Difference) bool { return !slices.Contains(commandKeys, d.Path) && d.Path != dirKey }
	return len(settings) > 0 && !slices.ContainsFunc(settings, isOtherKey)
}

// keepCommands gives p the commands of the previous baseline, except those that sets change. With
// the candidate's commands, the baseline would start the candidate's build, and every change would
// pass. It returns a line for each command that sets do not choose.
func keepCommands(p, previous *profile.Profile, sets []string) (lines []string) {
	isSet := func(key string) bool {
		return slices.ContainsFunc(sets, func(set string) bool { return loader.SetsKey(set, key) })
	}
	for i, key := range commandKeys {
		command := commandsOf(p)[i]
		kept := *commandsOf(previous)[i]
		if len(*command) == 0 || isSet(key) {
			continue
		}
		format := "The baseline has the profile's %[1]s, [%[2]s]. To compare two builds, name the earlier one with --set '%[1]s=[...]'."
		if len(kept) > 0 {
			*command = kept
			format = "The baseline keeps its %[1]s, [%[2]s]. To change it, add --set '%[1]s=[...]'."
		}
		lines = append(lines, fmt.Sprintf(format, key, strings.Join(*commandsOf(p.Redacted())[i], ", ")))
	}
	if kept := previous.Service.Dir; len(previous.Service.Command) > 0 && kept != p.Service.Dir && !isSet(dirKey) {
		p.Service.Dir = kept
		lines = append(lines, fmt.Sprintf("The baseline keeps its %[1]s, %[2]q. To change it, add --set %[1]s=DIR.", dirKey, kept))
	}
	return lines
}

// adviseBaseFlag returns a warning if the sides of a gate with --baseline differ in their build or schema, or
// share a build. A baseline is stored, so it does not follow the target branch in these.
func adviseBaseFlag(settings []compare.Difference, candidate *profile.Profile) compare.Warnings {
	differs := slices.ContainsFunc(settings, func(d compare.Difference) bool {
		return d.Path == "service.command" || d.Path == "service.build" || strings.HasPrefix(d.Path, "setup.")
	})
	if len(candidate.Service.Command) == 0 || (!differs && len(candidate.Service.Build) == 0) {
		return nil
	}
	return compare.Warnings{{Text: "use --base REF to give each side the build and the schema of its own revision"}}
}

// sameProgram returns a caveat if both sides start the same file, and "" otherwise. Such a gate
// compares settings, but not code.
func sameProgram(baseline, candidate *profile.Profile) string {
	for i := range commandKeys {
		a := *commandsOf(baseline)[i]
		b := *commandsOf(candidate)[i]
		filesA := process.InDir(baseline.Service.Dir).CommandFiles(a)
		filesB := process.InDir(candidate.Service.Dir).CommandFiles(b)
		if len(filesB) == 0 || !slices.EqualFunc(filesA, filesB, fspath.SameFile) {
			continue
		}
		text := "both sides start the same file (" + strings.Join(slices.Concat(b[:1], filesB[1:]), " ") + ")"
		if !slices.EqualFunc(a[1:], b[1:], func(a, b string) bool { return a == b || fspath.SameFile(a, b) }) {
			text += " with different arguments"
		}
		return text
	}
	return ""
}
