// Lab measures spillway itself: its speed, its memory, and the error rates of gate, search and
// plan. It also compares retry strategies and brokers.
//
// Each command writes a table to docs/design/evidence.md, except brokers, which writes to
// docs/reference/brokers.md, and calibrate, installed and waits, which only print. Lab starts no server: it
// uses a running stack. An interrupted command resumes when it is called again. One that leaves out
// cases, for -only or -budget, writes no page, except that speed with -only replaces its rows.
//
// A benchmark compares sides, such as spillway and another tool. A round measures each side once,
// and yields figures: named numbers, such as "spillway msg/s". Flags and tables call a round a
// pair. A row of the table summarises a figure over all rounds, and may grade it against a target.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/tools/lab/evidence"
)

type options struct {
	only      *regexp.Regexp // selects the cases to measure by name; nil means all
	remeasure bool           // discard saved measurements of speed, memory and retries
	pairs     int            // rounds per comparison of speed or brokers; 0 means the default

	budget       *budget
	seed         uint64 // draws the order of cases within a budget, and the profiles of bottlenecks and plan-drawn
	printServers bool   // only print the extra servers that speed needs
	dir          string // where bottlenecks, brokers and plan-drawn keep their runs; "" means the command's default
}

// isWhole reports whether no case was left out.
func (o options) isWhole() bool { return o.only == nil && len(o.budget.leftOut) == 0 }

// command is a subcommand. It returns a table, which is printed. If complete is true, run also
// writes the table to docs/design/evidence.md; a command that writes its own page returns false.
type command func(ctx context.Context, o options) (table string, complete bool, err error)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		os.Exit(1)
	}
}

var (
	errUsage   = errors.New("usage: lab answers|bottlenecks|brokers|calibrate|gate|installed|memory|plan|plan-drawn|plan-service|plan-verified|retries|search|speed|waits [-only NAME,NAME] [-budget TIME] [-again] [-pairs N] [-o DIR] [-seed N] [-servers]")
	errNoMatch = errors.New("-only matches none of these names")
	errStopped = errors.New("interrupted: run the same command to resume")
	errMissed  = errors.New("a target was missed or is undecided: see the table")
)

func run(ctx context.Context, args []string) error {
	commands := map[string]command{
		"answers": checkAnswers, "bottlenecks": checkBottlenecks, "brokers": brokers, "calibrate": calibrateMeasures, "gate": checkGates, "installed": installedServers, "memory": memory, "plan": checkPlans,
		"plan-drawn": checkRandomPlans, "plan-service": checkServicePlans, "plan-verified": checkVerifiedPlans, "retries": retries, "search": checkSearches, "speed": speed,
		"waits": checkWaits,
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return errUsage
	}
	o, err := parse(args[1:])
	if err != nil {
		return err
	}
	if o.printServers {
		fmt.Fprintln(os.Stdout, strings.Join(extraServers(o), ","))
		return nil
	}
	table, complete, err := commands[args[0]](ctx, o)
	fmt.Fprint(os.Stdout, table, o.budget.note()) // print the table even if it is incomplete
	if err != nil {
		return err
	}
	if complete {
		err = evidence.WritePart(evidence.Page, args[0], table)
	}
	if err == nil && (strings.Contains(table, missed) || strings.Contains(table, undecided)) {
		err = errMissed
	}
	return err
}

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("lab", flag.ContinueOnError)
	only := flags.String("only", "", "comma-separated regular expressions that select the cases to measure")
	flags.BoolVar(&o.remeasure, "again", false, "speed, memory, retries: discard saved measurements")
	flags.IntVar(&o.pairs, "pairs", 0, "speed, brokers: number of measurements of each side")
	flags.StringVar(&o.dir, "o", "", "bottlenecks, brokers: directory of the runs; existing runs are reused")
	flags.Uint64Var(&o.seed, "seed", 0, "seed of the order of cases, and of random profiles; 0 takes one from the clock")
	limit := flags.Duration("budget", 0, "time after which the remaining cases are left out; 0 is no limit")
	flags.BoolVar(&o.printServers, "servers", false, "speed: only print the servers needed besides RabbitMQ, PostgreSQL and Prometheus")
	if err := flags.Parse(args); err != nil {
		return o, err
	}

	o.seed = cmp.Or(o.seed, uint64(time.Now().Unix()))
	o.budget = &budget{}
	if *limit > 0 {
		o.budget.deadline = time.Now().Add(*limit)
	}
	if *only != "" {
		o.only, err = regexp.Compile(strings.ReplaceAll(*only, ",", "|"))
	}
	return o, err
}

// pick returns the elements whose name matches -only.
func pick[T any](o options, all []T, name func(T) string) (picked []T, err error) {
	var names []string
	for _, x := range all {
		names = append(names, name(x))
		if o.only == nil || o.only.MatchString(name(x)) {
			picked = append(picked, x)
		}
	}
	if len(picked) == 0 {
		return nil, fmt.Errorf("%w: %s", errNoMatch, strings.Join(names, ", "))
	}
	return picked, nil
}

var nonSlugChars = regexp.MustCompile(`[^a-z0-9]+`)

// slug turns words into a file name.
func slug(words string) string {
	return strings.Trim(nonSlugChars.ReplaceAllString(strings.ToLower(words), "-"), "-")
}

func percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

// missed grades a value that does not meet its target. lab fails if a table contains it.
const missed = "**missed**"

// grade returns the table cell that says whether a target was met.
func grade(met bool) string {
	if met {
		return "met"
	}
	return missed
}

// inParallel calls f for 0 to n-1 on all CPUs, and returns the results in order. It stops at the first error.
func inParallel[T any](n int, f func(i int) (T, error)) ([]T, error) {
	all := make([]T, n)
	g, ctx := errgroup.WithContext(context.Background())
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i := 0; i < n && ctx.Err() == nil; i++ {
		g.Go(func() (err error) {
			all[i], err = f(i)
			return err
		})
	}
	return all, g.Wait()
}
