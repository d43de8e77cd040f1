package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/doctor"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/profiles"
)

type doctorFlags struct {
	servers serverFlags
	profile string
	sets    []string
	clean   bool
	run     string
	asJSON  bool
}

// doctorProfile is the default of --profile. It uses the default settings.
const doctorProfile = "steady"

func newDoctor(a *app) *cobra.Command {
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
starts no containers. To find the limits of a RabbitMQ at --uri, it briefly takes the virtual host
and the connections that a run would.

Exit codes:
  0    all requirements are met
  2    invalid flags or profile
  6    a requirement is missing`,
		Example: `  spillway doctor
  spillway doctor --profile outage
  spillway doctor --uri amqp://user@localhost/ --postgres postgres://user@localhost/postgres
  spillway doctor --clean`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd.Context(), a, &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.profile, "profile", doctorProfile, "check the requirements of this `profile`, a file or a built-in name")
	addSetFlag(cmd, &f.sets)
	useCommandVariable(flags, cmd.Name(), "set")
	flags.BoolVar(&f.clean, "clean", false, "remove what finished or killed runs left on the servers")
	flags.StringVar(&f.run, "run", "", "with --clean, remove only what the run with this `id` left, even if that was used a moment ago")
	useCommandVariable(flags, cmd.Name(), "run")
	flags.BoolVar(&f.asJSON, "json", false, "print the checks as JSON")
	f.servers.addFlags(flags, a.getenv)
	_ = cmd.RegisterFlagCompletionFunc("profile", completeProfiles) // fails only for an unknown flag
	return cmd
}

func runDoctor(ctx context.Context, a *app, f *doctorFlags) error {
	source, err := profiles.Resolve(f.profile)
	if err != nil {
		return exit.Usage(err)
	}
	p, err := loader.Parse(source, f.servers.overridesWith(f.sets))
	if err != nil {
		return err
	}
	servers, err := a.serverSpec(f.servers, p)
	if err != nil {
		return err
	}
	checks, err := doctor.Examine(ctx, doctor.Options{Profile: p, Servers: servers, RunID: experiment.NewRunID(time.Now()), Clean: f.clean, OnlyRun: f.run})
	if checks == nil {
		return err
	}
	if err := errors.Join(err, printChecks(a.stdout, checks, f.asJSON)); err != nil {
		return exit.Environment(err)
	}
	if !doctor.Ready(checks) {
		return exit.Silent(result.ExitEnvironment)
	}
	return nil
}

func printChecks(w io.Writer, checks []doctor.Check, asJSON bool) error {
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
