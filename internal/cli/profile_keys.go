package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result/exit"
	"spillway/profiles"
)

func newProfileKeys(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "keys [WORD]",
		Short: "Describe the keys of a profile",
		Long: `Print every key that a profile or --set accepts, with its default and description. The keys that
built-in profiles use come first. With WORD, print only the keys whose path or description contains
it.

Exit codes:
  0    success
  2    no key matches WORD`,
		Example: `  spillway profile keys prefetch`,
		Args:    cobra.MaximumNArgs(1),
		RunE:    func(_ *cobra.Command, args []string) error { return printKeys(a, strings.Join(args, "")) },
	}
}

func printKeys(a *app, word string) error {
	used, err := usedKeys()
	if err != nil {
		return err
	}
	fields := slices.DeleteFunc(profile.Fields(), func(f profile.Field) bool {
		return !strings.Contains(strings.ToLower(f.Path+" "+f.Doc), strings.ToLower(word))
	})
	if len(fields) == 0 {
		return exit.Usage(fmt.Errorf("no key has %q in its path or description; `spillway profile keys` lists all keys", word))
	}
	for _, wantUsed := range []bool{true, false} {
		for _, f := range fields {
			if used[f.Path] == wantUsed {
				printKey(a.stdout, &f)
			}
		}
	}
	return nil
}

// usedKeys returns the keys that the built-in profiles set.
func usedKeys() (map[string]bool, error) {
	used := map[string]bool{}
	for _, name := range profiles.List() {
		source, err := profiles.Get(name)
		if err != nil {
			return nil, err
		}
		for _, path := range profile.ExplicitKeys(source) {
			used[path] = true
		}
	}
	return used, nil
}

func printKey(w io.Writer, f *profile.Field) {
	head := f.Path
	switch {
	case f.Required:
		head += ", required"
	case f.Default != "":
		head += " = " + f.Default
	}
	if f.Unit != "" {
		head += " " + f.Unit
	}
	fmt.Fprintln(w, head)
	text := f.Doc
	if len(f.Choices) > 0 {
		text += " One of: " + strings.Join(f.Choices, ", ") + "."
	}
	for _, line := range document.Wrap(text, keyTextWidth, 0) {
		fmt.Fprintln(w, "    "+line)
	}
}

const keyTextWidth = 96
