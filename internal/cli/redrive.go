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
	"spillway/internal/envelope"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

type redriveFlags struct {
	servers  serverFlags
	from, to string
	vhost    string
	filter   redrive.Filter
	ids      []string
	idsFile  string
	idAt     string
	place    envelope.IDPlace // that idAt names
	key      string
	dropUser bool
	rate     float64
	limit    int64
	stop     float64
	dryRun   bool
	remove   bool
	work     bool
	showBody bool
}

func (a *app) newRedrive() *cobra.Command {
	var f redriveFlags
	cmd := &cobra.Command{
		Use:   "redrive [RUN-FOLDER]",
		Short: "Move parked messages back to the work queue, at a bounded rate",
		Long: `Move messages from the parking lot back to the work queue: those that the filters choose, under the same ids, each with a
new budget. A message leaves parking only once the broker has confirmed its copy. The redrive ends when too many of the messages
come back.

RUN-FOLDER is the folder of a run that was kept (--keep, or a run that did not pass, on servers that last); it says which queues
these are, and with --work its workers work the messages off. Without it the newest such run under results is taken, drills included,
unless --from and --to name the queues. A dry run moves nothing.

Messages of other producers keep their body, properties, headers and original routing key, and reach no queue but --to. If the broker
does not allow that, nothing is moved. A message that is too large for the broker is skipped and named. See docs/redrive.md.

With --remove, the chosen messages are deleted and not moved, such as those that a run has left in the parking queue of your own service.

Exit codes: 0 moved, 2 usage, 3 ended since messages came back, 6 environment, refused, or messages skipped.`,
		Example: `  spillway drill db-outage-long --keep
  spillway redrive --dry-run
  spillway redrive --rate 500 --work
  spillway redrive results/20261201t101500-1a2b --dry-run
  spillway redrive --from inventory.orders.parking --to inventory.orders --error-class transient --older-than 1h
  spillway redrive --remove --from inventory.orders.parking --run 20261201t101500-1a2b --id-at header:x-event-id`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.redrive(cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "the parking queue")
	flags.StringVar(&f.to, "to", "", "the work queue")
	flags.StringVar(&f.vhost, "vhost", "", "virtual host, in place of the address's or the run's")
	flags.StringArrayVar(&f.filter.Types, "type", nil, "only messages of this type, repeatable")
	flags.StringArrayVar(&f.filter.ErrorClasses, "error-class", nil, "only messages whose last failure was of this class: transient, permanent, unknown; repeatable")
	flags.StringArrayVar(&f.ids, "id", nil, "only the message with this id, repeatable")
	flags.StringVar(&f.idsFile, "ids", "", "only messages whose id stands in this file: one a line, or a table (CSV) with a column id")
	flags.StringVar(&f.idAt, "id-at", "", "where the ids of messages stand, as message.id of a profile says: correlation_id, header:NAME or body:/path/to/field; message_id without it")
	durationVar(flags, &f.filter.OlderThan, "older-than", 0, "only messages whose first failure is older than this")
	durationVar(flags, &f.filter.YoungerThan, "younger-than", 0, "only messages that failed first more recently than this")
	flags.StringVar(&f.key, "routing-key", "", "routing key of the moved messages, in place of their original one (RabbitMQ)")
	flags.BoolVar(&f.dropUser, "drop-user-id", false, "remove the property user_id, which RabbitMQ accepts only from that user or an impersonator")
	flags.Float64Var(&f.rate, "rate", 100, "messages per second")
	flags.Int64Var(&f.limit, "limit", 0, "move no more than so many; 0 is all")
	flags.Float64Var(&f.stop, "stop-share", 0.5, "stop when more than this share of the moved messages is parked again; 0 never")
	flags.BoolVar(&f.dryRun, "dry-run", false, "say what would be moved, and move nothing")
	flags.StringVar(&f.filter.Run, "run", "", "only messages that the run with this id has sent")
	flags.BoolVar(&f.remove, "remove", false, "delete the messages for good, and move none; choose them with --run, --id or --ids")
	flags.BoolVar(&f.work, "work", false, "let the workers of the run's profile work the messages off, and say what came of them")
	flags.BoolVar(&f.showBody, "show-body", false, "show the bodies in a dry run, which may hold what is nobody's business")
	f.servers.register(flags, a.getenv)
	return cmd
}

func (a *app) redrive(cmd *cobra.Command, args []string, f *redriveFlags) error {
	if len(args) == 0 && f.from == "" && f.to == "" {
		folder, err := newestKept("results")
		if err != nil {
			return err
		}
		fmt.Fprintf(a.stderr, "the newest run that was kept: %s\n", folder)
		args = []string{folder}
	}
	if err := f.check(args); err != nil {
		return err
	}
	if err := f.readIDs(); err != nil {
		return err
	}
	parking, stop, err := a.parking(cmd.Context(), args, f)
	if err != nil {
		return errors.Join(err, stop())
	}
	defer func() { _ = stop() }() // a server that was started for this alone ends with the process at the latest
	parking.RoutingKey, parking.DropUserID = f.key, f.dropUser
	parking.Warn = func(text string) { fmt.Fprintf(a.stderr, "warning: %s\n", text) }
	sum, worked, err := parking.Redrive(cmd.Context(), a.redriveOptions(f), f.work)
	if (err == nil || sum.Parked > 0) && !errors.Is(err, broker.ErrUnsafeCopy) { // else it has not begun
		a.printRedrive(sum, worked, f)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, redrive.ErrParkedAgain):
		return &exitError{result.ExitMissed, err}
	case errors.Is(context.Cause(cmd.Context()), errInterrupted):
		return exitWith(result.ExitInterrupted)
	default:
		return environmentError(err)
	}
}

func (a *app) redriveOptions(f *redriveFlags) redrive.Options {
	o := redrive.Options{Filter: f.filter, Rate: f.rate, Limit: f.limit, DryRun: f.dryRun, Remove: f.remove, StopShare: f.stop, IDAt: f.place}
	o.Skipped = func(why error) { fmt.Fprintf(a.stderr, "skipped %v\n", why) }
	if f.dryRun {
		o.Chosen = func(d *broker.Delivery, id string, failedAt time.Time) { a.showParked(d, id, failedAt, f.showBody) }
	} else {
		o.Progress = func(s redrive.Summary) {
			fmt.Fprintf(a.stderr, "%d of %d moved, %d came back\n", s.Moved, s.Parked, s.Back)
		}
	}
	return o
}

// maxRoutingKey is AMQP's limit, in bytes.
const maxRoutingKey = 255

func (f *redriveFlags) check(args []string) error {
	bad := func(format string, values ...any) error {
		return usageError(fmt.Errorf("%w: "+format, append([]any{errFlag}, values...)...))
	}
	switch {
	case len(args) == 0 && (f.from == "" || f.to == "" && !f.remove):
		return bad("name the parking queue: give a run folder, or --from and --to")
	case f.from != "" && f.from == f.to:
		return bad("--from and --to are the same queue, %q", f.from)
	case !(f.rate > 0): // written so that NaN is refused, as below
		return bad("--rate %g: want above 0", f.rate)
	case len(f.key) > maxRoutingKey:
		return bad("--routing-key has %d bytes: want at most %d", len(f.key), maxRoutingKey)
	case f.limit < 0:
		return bad("--limit %d: want 0 or more", f.limit)
	case !(f.stop >= 0 && f.stop <= 1):
		return bad("--stop-share %g: want 0 to 1", f.stop)
	case f.filter.OlderThan < 0 || f.filter.YoungerThan < 0:
		return bad("an age below 0")
	default:
		return errors.Join(f.checkClasses(), f.checkRemove(), f.checkModes(len(args) == 1))
	}
}

// checkClasses finds classes that no message can have.
func (f *redriveFlags) checkClasses() error {
	known := make([]string, 0, len(retry.Classes))
	for _, class := range retry.Classes {
		known = append(known, class.String())
	}
	for _, class := range f.filter.ErrorClasses {
		if !slices.Contains(known, class) {
			return usageError(fmt.Errorf("%w: --error-class %q: want %s", errFlag, class, strings.Join(known, ", ")))
		}
	}
	return nil
}

func (f *redriveFlags) checkModes(ofRun bool) error {
	switch {
	case f.work && !ofRun:
		return usageError(fmt.Errorf("%w: --work needs the folder of a run: only that says what the workers are", errFlag))
	case f.work && f.dryRun:
		return usageError(fmt.Errorf("%w: --work has nothing to do in a dry run", errFlag))
	case f.showBody && !f.dryRun:
		return usageError(fmt.Errorf("%w: --show-body is for a dry run", errFlag))
	default:
		return nil
	}
}

func (f *redriveFlags) checkRemove() error {
	switch {
	case !f.remove:
		return nil
	case f.filter.Run == "" && len(f.ids) == 0 && f.idsFile == "":
		return usageError(fmt.Errorf("%w: --remove is for good: choose the messages with --run, --id or --ids", errFlag))
	case f.work || f.to != "":
		return usageError(fmt.Errorf("%w: --remove moves nothing: leave out --to and --work", errFlag))
	case f.key != "" || f.dropUser:
		return usageError(fmt.Errorf("%w: --remove moves nothing: leave out --routing-key and --drop-user-id", errFlag))
	default:
		return nil
	}
}

// parking finds the queues and the servers.
func (a *app) parking(ctx context.Context, args []string, f *redriveFlags) (p experiment.Parking, stop func() error, err error) {
	stop = func() error { return nil }
	effective := &profile.Profile{Broker: f.servers.broker()}
	var kept *result.Result
	if len(args) == 1 {
		if kept, effective, err = keptRun(args[0]); err != nil {
			return p, stop, err
		}
	}
	needs := *effective
	if !f.work {
		needs.Inbox.Strategy = profile.InboxNone // what only moves needs no database
	}
	var servers experiment.Servers
	servers, stop, err = a.servers(ctx, f.servers, &needs, io.Discard)
	if err != nil {
		return p, stop, runError(ctx, err)
	}
	if !servers.Persistent {
		return p, stop, usageError(fmt.Errorf("%w: there is no broker to redrive on: give --uri, or start one with `spillway stack up --detach` before the run", errFlag))
	}
	p = experiment.Parking{Servers: servers}
	if kept != nil {
		if p, err = experiment.ParkingOf(effective, kept.Run.ID, kept.Environment.Broker.Version, kept.Run.Seed, servers); err != nil {
			return p, stop, usageError(err) // of what it was given: the run
		}
	}
	p.Version = version
	p.From, p.To, p.Vhost = cmp.Or(f.from, p.From), cmp.Or(f.to, p.To), cmp.Or(f.vhost, p.Vhost)
	return p, stop, nil
}

// keptRun reads what a run has left in its folder.
func keptRun(folder string) (*result.Result, *profile.Profile, error) {
	kept, err := result.Read(folder)
	if err != nil {
		return nil, nil, usageError(err)
	}
	p, err := readProfile(filepath.Join(folder, result.FileProfile), nil)
	return kept, p, err
}

// showParked writes a line about a message. What a message says is not to be trusted, so it is quoted.
func (a *app) showParked(d *broker.Delivery, id string, failedAt time.Time, body bool) {
	f := &d.Headers.Failure
	first := "unknown"
	if !failedAt.IsZero() {
		first = failedAt.UTC().Format(time.RFC3339)
	}
	fmt.Fprintf(a.stdout, "%q type %q class %q retries %d first failed %s error %q\n", id, d.Type, f.Class, d.Headers.Retries, first, f.LastError)
	if body {
		fmt.Fprintf(a.stdout, "  %q\n", d.Body)
	}
}

func (a *app) printRedrive(s redrive.Summary, w experiment.Processed, f *redriveFlags) {
	a.printUnseen(s, f)
	done := "moved"
	if f.remove {
		done = "removed"
	}
	switch {
	case f.dryRun && s.Whole():
		fmt.Fprintf(a.stdout, "dry run: %d of %d parked messages would be %s; nothing was\n", s.Chosen-s.Skipped, s.Parked, done)
		return
	case f.dryRun:
		fmt.Fprintf(a.stdout, "dry run, ended after %d of %d parked messages: %d of these would be %s; nothing was\n", s.Seen, s.Parked, s.Chosen-s.Skipped, done)
		return
	case f.remove:
		fmt.Fprintf(a.stdout, "%d of %d parked messages removed\n", s.Moved, s.Parked)
		return
	}
	fmt.Fprintf(a.stdout, "%d of %d parked messages moved back (%d chosen); %d were parked meanwhile\n", s.Moved, s.Parked, s.Chosen, s.Back)
	if f.work {
		fmt.Fprintf(a.stdout, "processed: %d applied, %d refused, %d duplicates absorbed, %d retries, %d parked again\n",
			w.Applied, w.Refused, w.Duplicates, w.Retried, w.Parked)
	}
}

// printUnseen says which ids and classes no message has, and who else may hold messages.
func (a *app) printUnseen(s redrive.Summary, f *redriveFlags) {
	const few = 5
	if n := len(s.Absent); n > 0 {
		fmt.Fprintf(a.stderr, "no parked message has %d of the %d ids: %.200q", n, len(f.filter.IDs), s.Absent[:min(n, few)])
		if n > few {
			fmt.Fprint(a.stderr, " and others")
		}
		fmt.Fprintln(a.stderr)
	}
	if len(f.filter.ErrorClasses) > 0 && s.Chosen == 0 && s.Seen > 0 {
		fmt.Fprintln(a.stderr, noClassMatched(s, f.filter.ErrorClasses))
	}
	if s.Others > 0 {
		fmt.Fprintf(a.stderr, "%s: the messages that they hold are not in these numbers\n", plural(s.Others, "other consumer"))
	}
}

// noClassMatched explains why --error-class chose nothing.
func noClassMatched(s redrive.Summary, wanted []string) string {
	classes := strings.Join(wanted, " or ")
	switch {
	case s.OfClass > 0:
		return fmt.Sprintf("%d of %d parked messages have error class %s, but the other filters exclude them", s.OfClass, s.Seen, classes)
	case s.Unclassified > 0:
		return fmt.Sprintf("--error-class chose nothing: %d of %d parked messages have no header x-error-class. spillway's workers set it, and the broker "+
			"does not; leave out --error-class, or choose by --type, --ids or --older-than", s.Unclassified, s.Seen)
	default:
		return fmt.Sprintf("--error-class chose nothing: the header x-error-class is not %s in any of %d parked messages; --dry-run without it lists their classes",
			classes, s.Seen)
	}
}

// newestKept returns the folder of the newest run under dir, drills included, that was left on its servers with something in parking.
// What cannot be read is no such run.
func newestKept(dir string) (string, error) {
	var newest *result.Result
	for _, depth := range []string{"*", "*/*"} { // of a run, and of a drill in the folder of its kind
		found, _ := filepath.Glob(filepath.Join(dir, depth, result.FileResult)) // the pattern is sound
		for _, path := range found {
			r, err := result.Read(path)
			if err == nil && r.Run.Kept && r.Messages.Parked > 0 && (newest == nil || r.Run.StartedAt.After(newest.Run.StartedAt)) {
				newest = r
			}
		}
	}
	if newest == nil {
		return "", usageError(fmt.Errorf("%w: no run under %s was kept with parked messages; name the parking queue: give a run folder, or --from and --to", errFlag, dir))
	}
	return newest.Dir, nil
}
