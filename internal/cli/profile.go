package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/target/process"
	"spillway/internal/traffic"
	"spillway/profiles"
)

const stdinArg = "-"

func (a *app) newProfile() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "profile",
		Short: "List, show and validate profiles, and describe their keys",
	}
	cmd.AddCommand(a.newProfileList(), a.newProfileShow(), a.newProfileValidate(), a.newProfileKeys(), a.newProfileSchema())
	return cmd
}

func (a *app) newProfileList() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the built-in profiles",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return a.listProfiles(profiles.List(), profiles.Get, asJSON) },
	}
	addJSONFlag(cmd, "profile", &asJSON, "print the list as JSON")
	return cmd
}

// listProfiles prints each profile's name and the first sentence of its description.
func (a *app) listProfiles(names []string, get func(name string) (profile.Source, error), asJSON bool) error {
	var list []listed
	for _, name := range names {
		source, err := get(name)
		if err != nil {
			return err
		}
		p, err := parseProfile(source, overrides{})
		if err != nil {
			return err
		}
		list = append(list, listed{name, firstSentence(p.Description)})
	}
	return a.printList(list, asJSON)
}

// listed is a profile or a drill in a list.
type listed struct {
	Name        string `json:"name"`
	Description string `json:"description"`
}

func (a *app) printList(list []listed, asJSON bool) error {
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

func (a *app) newProfileShow() *cobra.Command {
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
			source, err := a.profileSource(args[0], cmd.InOrStdin())
			if err != nil {
				return err
			}
			if !effective && !asJSON && len(sets) == 0 {
				_, err := a.stdout.Write(a.withoutSecrets(source))
				return err
			}
			p, err := parseProfile(source, overrides{sets: sets})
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
func (a *app) withoutSecrets(source profile.Source) []byte {
	p, err := profile.Parse(source, nil)
	if err != nil {
		return source.Data // secrets cannot be identified without parsing
	}
	if masked := profile.Marshal(p); !bytes.Equal(masked, profile.MarshalWithSecrets(p)) {
		a.warn("the profile contains a secret, so it is shown masked, as with --effective")
		return masked
	}
	return source.Data
}

func (a *app) newProfileSchema() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of profiles, for editors",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := a.stdout.Write(profile.Schema())
			return err
		},
	}
}

// addSetFlag adds --set. It is not split at commas, which values may contain.
func addSetFlag(cmd *cobra.Command, sets *[]string) {
	cmd.Flags().StringArrayVar(sets, "set", nil, "override a profile key with `path=value`; repeatable")
}

// profileSource reads the profile that an argument names; "-" is standard input. An interrupt
// aborts it, since the input may be a terminal.
func (a *app) profileSource(arg string, stdin io.Reader) (profile.Source, error) {
	return interruptible(a, func() (profile.Source, error) { return resolveProfile(arg, stdin) })
}

func resolveProfile(arg string, stdin io.Reader) (profile.Source, error) {
	var source profile.Source
	var err error
	if arg == stdinArg {
		source, err = profiles.Read("stdin", stdin)
	} else {
		source, err = profiles.Resolve(arg)
	}
	if err != nil {
		return profile.Source{}, usageError(err)
	}
	return source, nil
}

// profileDir returns the directory that a profile's relative paths start from: its own, or the
// working directory for standard input.
func profileDir(source profile.Source) string { return filepath.Dir(source.Name) }

// parseProfile applies overrides and validates the profile. The usage error lists one problem per
// line, so that an editor can jump to the positions, and then the flags that would work.
func parseProfile(source profile.Source, o overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	p, err := applyOverrides(source, o, extraChecks...)
	problems, ok := errors.AsType[profile.Problems](err)
	if !ok {
		return p, err
	}
	refused := &refusedProfileError{problems: problems}
	refused.fixes = verifiedFixes(problems, func(fix []profile.Set) error {
		_, err := applyOverrides(source, o.withFix(fix), extraChecks...)
		return err
	})
	for _, fix := range refused.fixes {
		refused.flags = append(refused.flags, o.flagsOf(fix))
	}
	return nil, usageError(refused)
}

// applyOverrides is parseProfile, but returns the problems of an invalid profile as they are.
func applyOverrides(source profile.Source, o overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	settings, err := o.parse()
	if err != nil {
		return nil, usageError(err)
	}
	if uriBroker := o.servers.uriBroker(); uriBroker != "" && !slices.Contains(profile.ExplicitKeys(source), "broker") {
		settings = append([]profile.Set{{Path: "broker", Value: uriBroker, Origin: o.servers.origin("uri")}}, settings...) // lowest precedence
	}
	return profiles.Parse(source, settings, append(extraChecks, result.CheckThresholds)...)
}

// readProfile parses a profile file or built-in profile with --set applied, without reading the
// files that it refers to.
func readProfile(arg string, sets []string) (*profile.Profile, error) {
	source, err := profiles.Resolve(arg)
	if err != nil {
		return nil, usageError(err)
	}
	return parseProfile(source, overrides{sets: sets})
}

// profileWithFiles is like parseProfile, but also reads the files that the profile refers to.
func (a *app) profileWithFiles(source profile.Source, o overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	return interruptible(a, func() (*profile.Profile, error) {
		return parseProfile(source, o, append(extraChecks, a.files.Reader(profileDir(source)), process.Check(nil))...)
	})
}

// profileToRun is like profileWithFiles, but also prints each of the profile's notices once.
func (a *app) profileToRun(source profile.Source, o overrides, extraChecks ...profile.Check) (*profile.Profile, error) {
	p, err := a.profileWithFiles(source, o, extraChecks...)
	if err != nil {
		return nil, err
	}
	for _, line := range notices(a.files, source, p) {
		if !slices.Contains(a.printedNotices, line) {
			fmt.Fprintln(a.stderr, line)
			a.printedNotices = append(a.printedNotices, line)
		}
	}
	return p, nil
}

// notices returns what a user should know about a valid profile and its files.
func notices(files traffic.Files, source profile.Source, p *profile.Profile) []string {
	return slices.Concat(files.Describe(p), profile.HeaderWarnings(source, p), process.Warnings(&p.Service), adaptations(p), p.LoweringNotes(), p.VersionWarnings())
}

// adaptations returns a line for each change that adapted a built-in profile to its broker.
func adaptations(p *profile.Profile) (lines []string) {
	for _, change := range p.Adapted {
		lines = append(lines, fmt.Sprintf("%s %s: %s", p.Name, p.AdaptedTo(), result.Plain(change)))
	}
	return lines
}

func parseSets(texts []string) ([]profile.Set, error) {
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

// setsDrainTimeout reports whether the user has set drain.timeout, which a run then never exceeds.
func setsDrainTimeout(source profile.Source, sets []profile.Set) bool {
	return slices.Contains(profile.ExplicitKeys(source), "drain.timeout") || slices.ContainsFunc(sets, func(s profile.Set) bool { return isAtOrBelow(s.Path, "drain") })
}
