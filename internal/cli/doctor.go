package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"spillway/internal/result"
	"spillway/profiles"
)

// Values of check.Condition.
const (
	checkOK      = "ok"
	checkMissing = "missing" // required, so a run would not start
	checkNote    = "note"    // not ideal, but not required
)

// check is one line of the doctor's report.
type check struct {
	Area      string `json:"area"`
	Name      string `json:"name"`
	Condition string `json:"condition"`
	Detail    string `json:"detail"`
	Fix       string `json:"fix,omitempty"`
}

// required returns a check of something that a run needs.
func required(area, name string, ok bool, detail, fix string) check {
	if ok {
		return check{area, name, checkOK, detail, ""}
	}
	return check{area, name, checkMissing, detail, fix}
}

// requiredIf downgrades a failed check to a note unless needed is true.
func (c check) requiredIf(needed bool) check {
	if c.Condition == checkMissing && !needed {
		c.Condition = checkNote
	}
	return c
}

type doctorFlags struct {
	servers serverFlags
	profile string
	clean   bool
	asJSON  bool
}

// doctorProfile is the default of --profile. It uses the default settings.
const doctorProfile = "steady"

func (a *app) newDoctor() *cobra.Command {
	var f doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check that this machine and the servers are ready for a run",
		Long: `Check everything that a run needs, and print one line per check: the sources of local servers; the
broker's version, permissions, plugins, feature flags and alarms; the database's version, privileges
and connections; the available faults; and this machine's resources.

doctor checks the servers of --uri and --postgres, or else a running stack. Without either, it
starts temporary servers as a run would, and freezes, kills and restarts only those. If they are not
installed yet, it only checks the cache directory and the package mirror. It installs nothing and
starts no containers.

Exit codes:
  0    all requirements are met
  2    invalid flags or profile
  6    a requirement is missing`,
		Example: `  spillway doctor
  spillway doctor --profile outage
  spillway doctor --uri amqp://user@localhost/ --postgres postgres://user@localhost/postgres
  spillway doctor --clean`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.doctor(cmd.Context(), &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.profile, "profile", doctorProfile, "check the requirements of this `profile`, a file or a built-in name")
	flags.BoolVar(&f.clean, "clean", false, "remove what finished or killed runs left on the servers")
	flags.BoolVar(&f.asJSON, "json", false, "print the checks as JSON")
	f.servers.register(flags, a.getenv)
	_ = cmd.RegisterFlagCompletionFunc("profile", completeProfiles) // fails only for an unknown flag
	return cmd
}

func (a *app) doctor(ctx context.Context, f *doctorFlags) error {
	source, err := profiles.Resolve(f.profile)
	if err != nil {
		return usageError(err)
	}
	p, err := parseProfile(source, overrides{servers: &f.servers})
	if err != nil {
		return err
	}
	servers, err := a.forBroker(f.servers, p.Broker)
	if err != nil {
		return err
	}
	d := &diagnosis{app: a, flags: servers, profile: p}
	defer d.close()
	if err := d.examine(ctx); err != nil {
		return err
	}
	found, err := d.findLeftovers(ctx, f.clean)
	if err != nil {
		return environmentError(err)
	}
	if f.clean {
		err = found.remove(ctx, d)
	}
	d.add(found.asCheck(f.clean && err == nil))
	if err := errors.Join(err, printChecks(a.stdout, d.checks, f.asJSON)); err != nil {
		return environmentError(err)
	}
	return d.verdict()
}

// verdict returns exit code 6 if a requirement is missing. The checks have already been printed.
func (d *diagnosis) verdict() error {
	for _, c := range d.checks {
		if c.Condition == checkMissing {
			return exitWith(result.ExitEnvironment)
		}
	}
	return nil
}

func printChecks(w io.Writer, checks []check, asJSON bool) error {
	if asJSON {
		return printJSON(w, map[string]any{"checks": checks})
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, c := range checks {
		fmt.Fprintf(table, "%s\t%s: %s\t%s\n", c.Condition, c.Area, c.Name, c.Detail)
		if c.Fix != "" {
			fmt.Fprintf(table, "\t\t  fix: %s\n", c.Fix)
		}
	}
	return table.Flush()
}
