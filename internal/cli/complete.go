package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/draft"
	"spillway/internal/drill"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/profiles"
)

// completeFlags registers the completions of the flags that mean the same in every command.
func completeFlags(cmd *cobra.Command) {
	oneOf := func(names ...string) cobra.CompletionFunc {
		return cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp)
	}
	for name, complete := range map[string]cobra.CompletionFunc{
		"set": completeSetting, "vary": completeSetting, "slo": completeObjective, "only": completeDrills(), "drills": completeDrills("all", "none"),
		"broker": oneOf(choicesOf("broker")...), "framework": oneOf(draft.FrameworkNames()...),
		"source": oneOf(string(stack.SourceRoot), string(stack.SourceHost), string(stack.SourceCompose)),
	} {
		_ = cmd.RegisterFlagCompletionFunc(name, complete) // fails if the command lacks the flag
	}
}

// choicesOf returns the values of a profile key, or nil if it is no enumeration.
func choicesOf(path string) []string {
	f, _ := profile.FieldAt(strings.ReplaceAll(path, ".0", "[]"))
	if settingPath(&f) != path {
		return nil
	}
	return f.Choices
}

// settingPath returns a key as --set writes it, with the first item of each list.
func settingPath(f *profile.Field) string { return strings.ReplaceAll(f.Path, "[]", ".0") }

// completeSetting completes KEY=VALUE.
func completeSetting(_ *cobra.Command, _ []string, typed string) (words []string, _ cobra.ShellCompDirective) {
	if key, _, hasValue := strings.Cut(typed, "="); hasValue {
		for _, choice := range choicesOf(key) {
			words = append(words, key+"="+choice)
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
	for _, f := range profile.Fields() {
		if path := settingPath(&f); strings.HasPrefix(path, typed) {
			words = append(words, cobra.CompletionWithDesc(path+"=", firstSentence(f.Doc)))
		}
	}
	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completeObjective completes the measure of an objective. Without a prefix, it offers only the short names.
func completeObjective(_ *cobra.Command, _ []string, typed string) (words []string, _ cobra.ShellCompDirective) {
	var names []string
	for _, short := range profile.ShortNames() {
		names = append(names, short.Name)
	}
	if typed != "" {
		names = append(names, result.NumberPaths()...)
	}

	for _, name := range names {
		if strings.HasPrefix(name, typed) {
			words = append(words, cobra.CompletionWithDesc(name, result.NameOf(profile.ExpandPath(name))))
		}
	}
	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completeDrills completes a comma-separated list of drills: those of the profile in the first argument,
// or a consumer's if there is no valid profile. It also offers the words in others.
func completeDrills(others ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		drills := drill.ServiceDrills()
		if len(args) > 0 {
			if p, err := loader.Read(args[0], nil); err == nil {
				drills = drill.DrillsOf(p)
			}
		}
		words := slices.Clone(others)
		before := typed[:strings.LastIndex(typed, ",")+1]
		for i := range drills {
			words = append(words, cobra.CompletionWithDesc(before+drills[i].Name, firstSentence(drills[i].Doc)))
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeProfiles completes the argument that names a profile: a built-in one, or a file.
func completeProfiles(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return profiles.List(), cobra.ShellCompDirectiveDefault
}
