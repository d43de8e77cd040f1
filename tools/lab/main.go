// Lab measures spillway itself: its speed and memory, and how far the answers of gates, searches and plans can be trusted. It also compares the
// retry strategies, and the brokers.
// Each command writes a table to docs/evidence.md; that about the brokers writes a page of its own, and calibrate only prints.
//
// Lab starts no server. The runs use a stack that is up. An interrupted command goes on where it was when it is called again.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/tools/lab/evidence"
)

type options struct {
	only  *regexp.Regexp // settings to measure, by name; nil is all
	again bool           // measure speed, memory and retries anew, and not only what is missing
	pairs int            // turns of each comparison of speed or brokers; 0 is as many as the page needs

	seed    uint64 // of the profiles that plan-drawn draws
	servers bool   // only say which servers speed takes beside the usual ones
	folder  string // of the runs of a study that keeps them; "" is its own
}

// command returns a table. It is written to the page when it is complete.
type command func(ctx context.Context, o options) (table string, complete bool, err error)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		os.Exit(1)
	}
}

var (
	errUsage     = errors.New("usage: lab answers|bottlenecks|brokers|calibrate|gate|installed|memory|plan|plan-drawn|retries|search|speed [-only NAME,NAME] [-again] [-pairs N] [-o FOLDER] [-seed N] [-servers]")
	errNoSetting = errors.New("-only has none of these names")
	errMissed    = errors.New("a bound was missed, or is undecided: see the table")
)

func run(ctx context.Context, args []string) error {
	commands := map[string]command{
		"answers": answers, "bottlenecks": checkBottlenecks, "brokers": brokers, "calibrate": calibrateMeasures, "gate": gateErrors, "installed": installed, "memory": memory, "plan": planErrors,
		"plan-drawn": planDrawn, "retries": retries, "search": searchErrors, "speed": speed,
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return errUsage
	}
	o, err := parse(args[1:])
	if err != nil {
		return err
	}
	if o.servers {
		fmt.Fprintln(os.Stdout, strings.Join(moreServers(o), ","))
		return nil
	}
	table, complete, err := commands[args[0]](ctx, o)
	fmt.Fprint(os.Stdout, table) // also what a study has before it is complete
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
	only := flags.String("only", "", "settings to measure: expressions that their names match, with commas")
	flags.BoolVar(&o.again, "again", false, "speed, memory, retries: measure anew what was measured")
	flags.IntVar(&o.pairs, "pairs", 0, "speed, brokers: how often each side is measured")
	flags.StringVar(&o.folder, "o", "", "bottlenecks, brokers: folder of the runs; those that it has are not made again")
	flags.Uint64Var(&o.seed, "seed", 0, "plan-drawn: seed of the profiles; 0 takes one from the clock")
	flags.BoolVar(&o.servers, "servers", false, "speed: measure nothing, and print which servers it takes beside RabbitMQ, PostgreSQL and Prometheus")
	if err := flags.Parse(args); err != nil || *only == "" {
		return o, err
	}
	o.only, err = regexp.Compile(strings.ReplaceAll(*only, ",", "|"))
	return o, err
}

// pick returns what -only asks for by name.
func pick[T any](o options, all []T, name func(T) string) (picked []T, err error) {
	var names []string
	for _, x := range all {
		names = append(names, name(x))
		if o.only == nil || o.only.MatchString(name(x)) {
			picked = append(picked, x)
		}
	}
	if len(picked) == 0 {
		return nil, fmt.Errorf("%w: %s", errNoSetting, strings.Join(names, ", "))
	}
	return picked, nil
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// slug makes the name of a file out of words.
func slug(words string) string {
	return strings.Trim(notInNames.ReplaceAllString(strings.ToLower(words), "-"), "-")
}

func percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

const missed = "**missed**"

// verdict says whether a bound was met.
func verdict(met bool) string {
	if met {
		return "met"
	}
	return missed
}

// measuredOn says when and where the runs of a table were made.
func measuredOn(at time.Time, cpus int, broker, postgres string) string {
	return fmt.Sprintf("Measured on %s with %d CPUs, RabbitMQ %s and PostgreSQL %s", at.Format(time.DateOnly), cpus, broker, postgres)
}

// inParallel returns what f returns for 0 to n-1, in this order. It uses all processors.
func inParallel[T any](n int, f func(i int) (T, error)) ([]T, error) {
	all := make([]T, n)
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i := range all {
		g.Go(func() (err error) {
			all[i], err = f(i)
			return err
		})
	}
	return all, g.Wait()
}
