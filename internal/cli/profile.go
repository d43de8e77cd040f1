package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/profiles"
)

func newProfile(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "profile",
		Short: "List, show, change and validate profiles, and describe their keys",
	}
	cmd.AddCommand(newProfileList(a), newProfileShow(a), newProfileSet(a), newProfileValidate(a), newProfileKeys(a), newProfileSchema(a.stdout))
	return cmd
}

func newProfileList(a *app) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the built-in profiles",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if asJSON { // scripts rely on its descriptions
				return listProfiles(a, profiles.List(), profiles.Get, asJSON)
			}
			return printProfileQuestions(a)
		},
	}
	addJSONFlag(cmd, "profile", &asJSON, "print the list as JSON")
	return cmd
}

// listProfiles prints each profile's name and the first sentence of its description.
func listProfiles(a *app, names []string, get func(name string) (profile.Source, error), asJSON bool) error {
	var list []listEntry
	for _, name := range names {
		source, err := get(name)
		if err != nil {
			return err
		}
		p, err := loader.Parse(source, loader.Overrides{})
		if err != nil {
			return err
		}
		list = append(list, listEntry{name, firstSentence(p.Description)})
	}
	return printList(a, list, asJSON)
}

// listEntry is a profile or a drill in a list.
type listEntry struct {
	Name        string `json:"name"`
	Description string `json:"description"`
}

func printList(a *app, list []listEntry, asJSON bool) error {
	if asJSON {
		return printJSON(a.stdout, list)
	}
	w := tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
	for _, row := range list {
		fmt.Fprintf(w, "%s\t%s\n", row.Name, row.Description)
	}
	return w.Flush()
}

func firstSentence(text string) string {
	if sentence, _, more := strings.Cut(text, ". "); more {
		return sentence + "."
	}
	return text
}

func newProfileShow(a *app) *cobra.Command {
	var sets []string
	var effective, asJSON bool
	cmd := &cobra.Command{
		Use:   "show NAME|FILE|-",
		Short: "Print a profile",
		Long: `Print a built-in profile, a file, or standard input (-) as it is written. With --effective or --set,
print it as a run would use it, with all defaults. Secrets are masked.

Exit codes:
  0    success
  2    invalid flags or profile`,
		Example: `  spillway profile show steady > mine.yaml
  spillway profile show mine.yaml --effective --set load.rate=500`,
		Args: cobra.ExactArgs(1),

		ValidArgsFunction: completeProfiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			source, err := a.profileLoader().Source(args[0], cmd.InOrStdin())
			if err != nil {
				return err
			}
			if !effective && !asJSON && len(sets) == 0 {
				_, err := a.stdout.Write(withoutSecrets(a, source))
				return err
			}
			p, err := loader.Parse(source, loader.Overrides{Sets: sets})
			if err != nil {
				return err
			}
			if asJSON {
				return printJSON(a.stdout, p)
			}
			_, err = a.stdout.Write(profile.Marshal(p))
			return err
		},
	}
	cmd.Flags().BoolVar(&effective, "effective", false, "print the profile with all defaults and --set values written out")
	addJSONFlag(cmd, "profile", &asJSON, "print the effective profile as result.json has it")
	addSetFlag(cmd, &sets)
	return cmd
}

// withoutSecrets returns a profile as written or, if it contains a secret, the masked effective
// profile.
func withoutSecrets(a *app, source profile.Source) []byte {
	p, err := profile.Parse(source, nil)
	if err != nil {
		return []byte(profile.RedactDocument(string(source.Data)))
	}
	if masked := profile.Marshal(p); !bytes.Equal(masked, profile.MarshalWithSecrets(p)) {
		a.warn("the profile contains a secret, so it is shown masked, as with --effective")
		return masked
	}
	return source.Data
}

func newProfileSchema(w io.Writer) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of profiles, for editors",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := w.Write(profile.Schema())
			return err
		},
	}
}

// addSetFlag adds --set. It is not split at commas, which values may contain.
func addSetFlag(cmd *cobra.Command, sets *[]string) {
	cmd.Flags().StringArrayVar(sets, "set", nil, "override a profile key with `path=value`; repeatable")
}
