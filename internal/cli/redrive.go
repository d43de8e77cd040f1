package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/experiment"
	"spillway/internal/input/idfile"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/sys/interrupt"
	"spillway/internal/upgrade"
	"spillway/workers/retry"
)

type redriveFlags struct {
	servers      serverFlags
	from, to     string
	vhost        string
	filter       redrive.Filter
	ids          []string
	idsFile      string
	idAt         string
	idPlace      envelope.IDPlace // parsed from idAt
	routingKey   string
	dropUserID   bool
	allowDiscard bool
	rate         float64
	limit        int64
	stopShare    float64
	dryRun       bool
	remove       bool
	work         bool
	showBody     bool
	json         bool
}

func newRedrive(a *app) *cobra.Command {
	var f redriveFlags
	cmd := &cobra.Command{
		Use:   "redrive [RUN-DIR]",
		Short: "Move parked messages back to the work queue at a limited rate",
		Long: `Move the selected messages from the parking queue back to the work queue. Each keeps its id. Only
spillway's own messages get a new retry budget. A message is removed from the parking queue only
after the broker has confirmed its copy. The redrive stops if too many messages are parked again
(--stop-share).

RUN-DIR identifies the queues. It is the directory of a run whose queues still exist: it used
--keep, or it did not pass and its servers are yours or those of a running stack. Without RUN-DIR,
--from and --to name the queues. Without those, redrive uses the newest such run or drill under
results.

Messages from other producers keep their body, properties, headers and original routing key, and
reach only the --to queue. If the broker cannot guarantee that, nothing is moved. A message that is
too large for the broker is skipped and reported.

Nothing is read from a queue that counts a read towards a delivery limit. On RabbitMQ, nothing is
moved into a queue that would discard it, or that cannot be checked through the management API. See
docs/guides/redrive.md.

--remove deletes the selected messages instead, for example those that a run left in the parking
queue of your own service.

Exit codes:
  0    the messages were moved
  2    invalid flags or arguments
  3    stopped because too many messages were parked again
  6    environment error, the broker cannot read or copy safely, or messages were skipped
  130  interrupted`,
		Example: `  spillway drill db-outage-long --keep
  spillway redrive --dry-run
  spillway redrive --rate 500 --work
  spillway redrive results/20261201t101500-1a2b --dry-run
  spillway redrive --from orders.parking --to orders --error-class transient --older-than 1h
  spillway redrive --remove --from orders.parking --run 20261201t101500-1a2b --id-at header:event-id`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return runRedrive(a, cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "parking `queue` to read from")
	flags.StringVar(&f.to, "to", "", "work `queue` to move the messages to")
	flags.StringVar(&f.vhost, "vhost", "", "virtual host `name`, overriding that of the address or the run")
	flags.StringArrayVar(&f.filter.Types, "type", nil, "select messages of this `type`; repeatable")
	flags.StringArrayVar(&f.filter.ErrorClasses, "error-class", nil,
		"select messages by the `class` of their last failure: transient, permanent or unknown; repeatable")
	flags.StringArrayVar(&f.ids, "id", nil, "select the message with this `id`; repeatable")
	flags.StringVar(&f.idsFile, "ids", "", "select the ids in this `file`: one per line, or CSV with an id column")
	flags.StringVar(&f.idAt, "id-at", "",
		"`location` of the message id, as in a profile's message.id: correlation_id, header:NAME or body:/path/to/field (default message_id)")
	durationVar(flags, &f.filter.OlderThan, "older-than", 0, "select messages that first failed longer ago than this")
	durationVar(flags, &f.filter.YoungerThan, "younger-than", 0, "select messages that first failed more recently than this")
	flags.StringVar(&f.routingKey, "routing-key", "", "publish with this routing `key` instead of the original one (RabbitMQ)")
	flags.BoolVar(&f.dropUserID, "drop-user-id", false, "remove the user_id property, which RabbitMQ accepts only from that user or an impersonator")
	flags.BoolVar(&f.allowDiscard, "allow-discard", false,
		"accept a work queue that cannot be checked, or has a TTL without a dead-letter route; it may discard messages (RabbitMQ)")
	flags.Float64Var(&f.rate, "rate", 100, "maximum rate, in messages per second")
	flags.Int64Var(&f.limit, "limit", 0, "maximum number of messages to move; 0 is unlimited")
	flags.Float64Var(&f.stopShare, "stop-share", 0.5, "stop when more than this fraction of the moved messages is parked again; 0 never stops")
	acceptSuffixes(flags, profile.Rate, "rate")
	acceptSuffixes(flags, profile.Count, "limit")
	acceptSuffixes(flags, profile.Fraction, "stop-share")
	flags.BoolVar(&f.dryRun, "dry-run", false, "list the selected messages without moving them")
	flags.StringVar(&f.filter.Run, "run", "", "select messages published by the run with this `id`")
	flags.BoolVar(&f.remove, "remove", false, "permanently delete the messages instead of moving them; requires --run, --id or --ids")
	flags.BoolVar(&f.work, "work", false, "process the moved messages with the workers of the run's profile, and report the outcome")
	flags.BoolVar(&f.showBody, "show-body", false, "print message bodies in a dry run; they may contain sensitive data")
	addJSONFlag(cmd, "redrive", &f.json, "print the counts, and the messages of a dry run, as JSON")
	f.servers.addFlags(flags, a.getenv)
	return cmd
}

func runRedrive(a *app, cmd *cobra.Command, args []string, f *redriveFlags) error {
	for _, name := range []string{"ids", "run"} {
		if flag := cmd.Flag(name); flag.Changed && flag.Value.String() == "" {
			return exit.InvalidUsagef("--%s is empty, which would select every message; give a value, or omit the flag", name)
		}
	}
	if len(args) == 0 && f.from == "" && f.to == "" {
		dir, err := newestKeptRun("results")
		if err != nil {
			return err
		}
		fmt.Fprintf(a.stderr, "using the newest kept run: %s\n", dir)
		args = []string{dir}
	}
	if err := f.check(args); err != nil {
		return err
	}
	if err := f.readIDs(); err != nil {
		return err
	}
	parking, stop, err := findParking(cmd.Context(), a, args, f)
	if err != nil {
		return errors.Join(err, stop())
	}
	defer func() { _ = stop() }() // a server started for this command exits with the process anyway
	parking.RoutingKey = f.routingKey
	parking.DropUserID = f.dropUserID
	parking.AllowDiscard = f.allowDiscard
	parking.Warn = func(text string) { fmt.Fprintf(a.stderr, "warning: %s\n", text) }
	var selected []parkedMessage
	sum, processed, err := parking.Redrive(cmd.Context(), redriveOptions(a, f, &selected), f.work)
	if (err == nil || sum.Parked > 0) && !errors.Is(err, broker.ErrUnsafeCopy) { // otherwise the redrive never started
		printUnmatched(a, sum, f)
		if f.json {
			err = cmp.Or(err, printRedriveJSON(a.stdout, &sum, &processed, selected, f))
		} else {
			printRedrive(a.stdout, sum, processed, f)
		}
	}
	return redriveError(cmd.Context(), err)
}

// redriveError gives the error of a redrive its exit code.
func redriveError(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, redrive.ErrParkedAgain):
		return exit.New(result.ExitMissed, err)
	case errors.Is(context.Cause(ctx), interrupt.ErrInterrupted):
		return exit.Silent(result.ExitInterrupted)
	default:
		return exit.Environment(err)
	}
}

// redriveOptions prints what a dry run selects, or with --json appends it to selected.
func redriveOptions(a *app, f *redriveFlags, selected *[]parkedMessage) redrive.Options {
	o := redrive.Options{Filter: f.filter, Rate: f.rate, Limit: f.limit, DryRun: f.dryRun, Remove: f.remove, StopShare: f.stopShare, IDPlace: f.idPlace}
	o.OnSkip = func(why error) { fmt.Fprintf(a.stderr, "skipped %v\n", why) }
	if f.dryRun {
		o.OnSelect = func(d *broker.Delivery, id string, failedAt time.Time) {
			if m := parkedMessageOf(d, id, failedAt, f.showBody); f.json {
				*selected = append(*selected, m)
			} else {
				showParked(a.stdout, &m, f.showBody)
			}
		}
	} else {
		o.Progress = func(s redrive.Summary) {
			fmt.Fprintf(a.stderr, "%d of %d moved, %d parked again\n", s.Moved, s.Parked, s.NewlyParked)
		}
	}
	return o
}

// maxRoutingKey is AMQP's limit, in bytes.
const maxRoutingKey = 255

func (f *redriveFlags) check(args []string) error {
	namesQueues := f.from != "" && (f.to != "" || f.remove)
	switch {
	case len(args) == 0 && !namesQueues:
		return exit.InvalidUsagef("name the parking queue: give a run directory, or --from and --to")
	case f.from != "" && f.from == f.to:
		return exit.InvalidUsagef("--from and --to are the same queue, %q", f.from)
	case !(f.rate > 0): // negated to reject NaN, as below
		return exit.InvalidUsagef("--rate %g: want above 0", f.rate)
	case len(f.routingKey) > maxRoutingKey:
		return exit.InvalidUsagef("--routing-key has %d bytes: want at most %d", len(f.routingKey), maxRoutingKey)
	case f.limit < 0:
		return exit.InvalidUsagef("--limit %d: want 0 or more", f.limit)
	case !(f.stopShare >= 0 && f.stopShare <= 1):
		return exit.InvalidUsagef("--stop-share %g: want 0 to 1", f.stopShare)
	case f.filter.OlderThan < 0 || f.filter.YoungerThan < 0:
		return exit.InvalidUsagef("--older-than and --younger-than: want 0 or more")
	default:
		return errors.Join(f.checkClasses(), f.checkRemove(), f.checkModes(len(args) == 1))
	}
}

// checkClasses rejects unknown error classes.
func (f *redriveFlags) checkClasses() error {
	classNames := make([]string, 0, len(retry.Classes))
	for _, class := range retry.Classes {
		classNames = append(classNames, class.String())
	}
	for _, class := range f.filter.ErrorClasses {
		if !slices.Contains(classNames, class) {
			return exit.InvalidUsagef("--error-class %q: want %s", class, strings.Join(classNames, ", "))
		}
	}
	return nil
}

func (f *redriveFlags) checkModes(hasRunDir bool) error {
	switch {
	case f.work && !hasRunDir:
		return exit.InvalidUsagef("--work requires a run directory, whose profile defines the workers")
	case f.work && f.dryRun:
		return exit.InvalidUsagef("--work cannot be combined with --dry-run")
	case f.showBody && !f.dryRun:
		return exit.InvalidUsagef("--show-body requires --dry-run")
	default:
		return nil
	}
}

func (f *redriveFlags) checkRemove() error {
	switch {
	case !f.remove:
		return nil
	case f.filter.Run == "" && len(f.ids) == 0 && f.idsFile == "":
		return exit.InvalidUsagef("--remove deletes permanently; select the messages with --run, --id or --ids")
	case f.work || f.to != "":
		return exit.InvalidUsagef("--remove cannot be combined with --to or --work")
	case f.routingKey != "" || f.dropUserID:
		return exit.InvalidUsagef("--remove cannot be combined with --routing-key or --drop-user-id")
	default:
		return nil
	}
}

// findParking finds the parking queue, the work queue and their servers. The caller must call stop,
// even after an error.
func findParking(ctx context.Context, a *app, args []string, f *redriveFlags) (p run.Parking, stop func() error, err error) {
	stop = func() error { return nil }
	effective := &profile.Profile{Broker: f.servers.brokerOrDefault()}
	var kept *result.Result
	if len(args) == 1 {
		if kept, effective, err = keptRun(args[0]); err != nil {
			return p, stop, err
		}
	}
	needs := *effective
	needs.Topology.Management = topology.ManagementRead // the checks of the queues need it, even if the run did not
	if !f.work {
		needs.Inbox.Strategy = profile.InboxNone // moving messages needs no database
	}
	var servers run.Servers
	servers, stop, err = a.acquireServers(ctx, f.servers, &needs, io.Discard)
	if err != nil {
		return p, stop, experiment.RunError(ctx, err)
	}
	if !servers.Persistent {
		return p, stop, exit.InvalidUsagef("no broker to redrive on; give --uri, or start one with `spillway stack up --detach` before the run")
	}
	p = run.Parking{Servers: servers}
	if kept != nil {
		if p, err = run.ParkingOf(effective, kept.Run.ID, kept.Environment.Broker.Version, kept.Run.Seed, servers); err != nil {
			return p, stop, exit.Usage(err) // the run is the user's input
		}
	}
	p.Version = buildinfo.Version()
	p.From = cmp.Or(f.from, p.From)
	p.To = cmp.Or(f.to, p.To)
	p.ToOwnQueue = p.ToOwnQueue && f.to == ""
	p.Vhost = cmp.Or(f.vhost, p.Vhost)
	return p, stop, nil
}

// keptRun reads the result and profile in a run directory.
func keptRun(dir string) (*result.Result, *profile.Profile, error) {
	kept, err := upgrade.ReadResult(dir)
	if err != nil {
		return nil, nil, exit.Usage(err)
	}
	p, err := loader.Read(filepath.Join(dir, result.FileProfile), nil)
	return kept, p, err
}

// newestKeptRun returns the directory of the newest run or drill under dir that was kept on its
// servers with parked messages. Unreadable results are skipped.
func newestKeptRun(dir string) (string, error) {
	var newest *result.Result
	for _, depth := range []string{"*", "*/*"} { // a run, or a drill in a subdirectory
		found, _ := filepath.Glob(filepath.Join(dir, depth, result.FileResult)) // the pattern is valid
		for _, path := range found {
			r, err := upgrade.ReadResult(path)
			keepsParked := err == nil && r.Run.Kept && r.Messages.Parked > 0
			if keepsParked && (newest == nil || r.Run.StartedAt.After(newest.Run.StartedAt)) {
				newest = r
			}
		}
	}
	if newest == nil {
		return "", exit.Usage(fmt.Errorf("nothing to redrive: no run in the directory %s has kept parked messages on its servers; "+
			"name the parking queue with --from and the work queue with --to, or give the directory of a run made with --keep", dir))
	}
	return newest.Dir, nil
}

// readIDs parses --id-at, and collects the ids of --id and --ids into the filter.
func (f *redriveFlags) readIDs() (err error) {
	if f.idPlace, err = envelope.ParseIDPlace(f.idAt); err != nil {
		return exit.InvalidUsagef("--id-at %q: %w", f.idAt, err)
	}
	ids := f.ids
	if f.idsFile != "" {
		more, err := idfile.Read(f.idsFile)
		if err != nil {
			return exit.Usage(fmt.Errorf("--ids %s: %w", f.idsFile, err))
		}
		ids = append(ids, more...)
		if len(more) == 0 {
			return exit.InvalidUsagef("--ids %s: the file has no ids, which would select every message", f.idsFile)
		}
	}
	if slices.Contains(ids, "") {
		return exit.InvalidUsagef("an id of --id or --ids is empty, which would select every message without an id; give the id, or leave it out")
	}
	if len(ids) > 0 {
		f.filter.IDs = make(map[string]struct{}, len(ids))
	}
	for _, id := range ids {
		f.filter.IDs[id] = struct{}{}
	}
	return nil
}
