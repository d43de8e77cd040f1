package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
)

func newProfileSet(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "set FILE KEY=VALUE...",
		Short: "Change keys in a profile's file, and keep its comments",
		Long: `Write settings into a profile, as --set would apply them. Comments, order and line endings stay as
they are. The file changes only if the whole result is valid.

Exit codes:
  0    success
  2    invalid settings or profile, or a file that cannot be changed safely
  6    the file cannot be written`,
		Example: `  spillway profile set mail.yaml workers.count=3 load.classes.reset.priority=9`,
		Args:    cobra.MinimumNArgs(2),
		RunE:    func(_ *cobra.Command, args []string) error { return setInProfile(a, args[0], args[1:]) },
	}
}

func setInProfile(a *app, file string, settings []string) error {
	sets := make([]profile.Set, len(settings))
	for i, text := range settings {
		key, value, hasValue := strings.Cut(text, "=")
		if !hasValue || key == "" {
			return exit.InvalidUsagef("%q: want KEY=VALUE, such as workers.prefetch=8", text)
		}
		sets[i] = profile.Set{Path: key, Value: value, Origin: text}
	}

	isChanged, err := a.profileLoader().Save(file, sets)
	if err != nil {
		return err
	}
	outcome := "saved"
	if !isChanged {
		outcome = "has these settings already"
	}
	_, err = fmt.Fprintf(a.stdout, "%s: %s\n", profile.Printable(file), outcome)
	return err
}

// formatAsSave returns the command that writes a recommendation into the profile, with the settings of the command line,
// on which it rests. It returns "" unless the profile is a user's file, which the recommendation would change.
func (c commandLine) formatAsSave(recommended []string) string {
	isStored := fspath.Exists(filepath.Join(filepath.Dir(c.profile), result.FileResult)) && filepath.Base(c.profile) == result.FileProfile
	if isStored || !slices.ContainsFunc(recommended, loader.IsWorthSaving) {
		return ""
	}

	var settings []string
	for _, f := range c.asSettings().withSets(recommended...).flags {
		if f.name == "set" && loader.IsWorthSaving(f.value) {
			settings = append(settings, f.value)
		}
	}
	settings, saved := loader.NeededSettings(c.profile, settings)
	if len(settings) == 0 {
		return ""
	}

	save := commandLine{}.withSets(settings...)
	save.names = saved
	command := shellCommand("profile", "set") + " " + profile.ShellPath(c.profile)
	for i := range save.flags {
		command += " " + profile.ShellWord(save.namedSetting(i))
	}
	return command
}
