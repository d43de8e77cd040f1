package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/sys/interrupt"
	"spillway/internal/traffic"
	"spillway/profiles"
)

func newProfileValidate(a *app) *cobra.Command {
	var sets []string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "validate NAME|FILE|- ...",
		Short: "Validate profiles and print every problem with its position",
		Long: `Validate profiles and the files that they refer to, and print every problem with its position. Each
argument is a built-in profile, a file, or standard input (-).

Exit codes:
  0    all profiles are valid
  2    invalid flags or profile`,
		Example: `  spillway profile validate mine.yaml`,
		Args:    cobra.MinimumNArgs(1),

		ValidArgsFunction: completeProfiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			return validateAll(a, args, sets, cmd.InOrStdin(), asJSON)
		},
	}
	addSetFlag(cmd, &sets)
	addJSONFlag(cmd, "profile", &asJSON, "print the problems and notices of each profile as JSON")
	return cmd
}

// validation is the result of validating one profile.
type validation struct {
	Name     string   `json:"name"`
	Valid    bool     `json:"valid"`
	Problems []string `json:"problems"`
	Notices  []string `json:"notices"`
}

func validateAll(a *app, args, sets []string, stdin io.Reader, asJSON bool) (err error) {
	var all []validation
	for _, arg := range args {
		v, problems := interrupt.Call(a.interrupted, func() (validation, error) { return validateOne(arg, sets, stdin) })
		if errors.Is(problems, interrupt.ErrAborted) {
			return problems
		}
		if problems != nil {
			v = validation{Name: arg, Problems: strings.Split(problems.Error(), "\n"), Notices: []string{}}
			err = exit.Silent(result.ExitUsage)
		}
		all = append(all, v)
		if !asJSON {
			printValidation(a, &v)
		}
	}
	if asJSON {
		return cmp.Or(printJSON(a.stdout, all), err)
	}
	return err
}

// validateOne returns the notices of a valid profile, or its problems as the error.
func validateOne(arg string, sets []string, stdin io.Reader) (validation, error) {
	source, err := loader.Resolve(arg, stdin)
	if err != nil {
		return validation{}, err
	}
	settings, err := loader.ParseSets(sets)
	if err != nil {
		return validation{}, err
	}
	files := traffic.Files{}
	p, err := profiles.Parse(source, settings, result.CheckThresholds, files.Reader(loader.Dir(source)), process.Check(nil))
	if err != nil {
		return validation{}, err
	}
	question, err := profile.ParsePlan(source, settings, result.CheckThresholdIn)
	if err != nil {
		return validation{}, err
	}
	if question != nil {
		p.Warnings = question.Warnings // those of the profile, and of its section plan
	}
	result.CheckThresholdSections(p, func(path, message string) { // a sweep or a plan may add the section
		p.Warnings = append(p.Warnings, path+": "+message)
	})
	return validation{Name: source.Name, Valid: true, Problems: []string{}, Notices: append([]string{}, loader.Notices(files, source, p)...)}, nil
}

func printValidation(a *app, v *validation) {
	if !v.Valid {
		fmt.Fprintln(a.stderr, strings.Join(v.Problems, "\n"))
		return
	}
	fmt.Fprintf(a.stdout, "%s: ok\n", profile.Printable(v.Name))
	for _, line := range v.Notices {
		fmt.Fprintf(a.stdout, "  %s\n", line)
	}
}
