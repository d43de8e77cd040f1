package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/broker/jetstream"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

// brokerKind is a broker's name in profiles, and its display name.
type brokerKind struct {
	key, name string
	emulator  string // name of the emulator that replaces the broker, whose speed is not representative; "" for none
}

// studied are the brokers of the study.
var studied = []brokerKind{
	{key: profile.BrokerRabbitMQ, name: "RabbitMQ"},
	{key: profile.BrokerJetStream, name: jetstream.Product},
	{key: profile.BrokerKafka, name: "Kafka"},
	{key: profile.BrokerSQS, name: "Amazon SQS", emulator: "ElasticMQ"},
}

// installedServers returns the servers available on this machine, in the format of `spillway stack
// up --services`. A stack takes all its servers from one source, so only brokers from the same
// source as RabbitMQ and PostgreSQL count.
func installedServers(ctx context.Context, _ options) (services string, _ bool, err error) {
	o := stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT"), Services: []string{stack.PostgreSQL, stack.RabbitMQ}}
	picked, err := stack.Pick(ctx, o)
	if err != nil {
		return "", false, err
	}
	o.Source = picked.Source
	for _, b := range studied[1:] {
		with := o
		with.Services = append(slices.Clip(o.Services), b.key)
		if c, err := stack.Pick(ctx, with); err == nil && !c.NeedsInstall {
			o = with
		}
	}
	return strings.Join(o.Services, ",") + "\n", false, nil
}

// study holds the runs of each scenario on each broker.
type study struct {
	dir     string
	brokers []brokerKind // brokers that have a server
	absent  []string     // names of the brokers without a server
	rounds  int
	cells   []*cell
}

// cell is one scenario on one broker, with its runs.
type cell struct {
	*scenario

	broker     brokerKind
	profile    *profile.Profile // nil if the broker cannot run the scenario
	skipReason string           // why the broker cannot run the scenario
	runs       []*result.Result
	runErr     error // error of the run that failed; nil if every run succeeded
}

const brokersDir = "results/study-brokers"

var errOneBroker = errors.New("a comparison needs two brokers: install the server of another one with `bin/spillway stack setup --with jetstream,kafka`, " +
	"stop a running stack that lacks it (bin/spillway stack down), and unset SPILLWAY_URI")

// brokers compares the brokers under the same load and faults. It writes its page once everything
// is measured.
func brokers(ctx context.Context, o options) (page string, complete bool, err error) {
	name := func(c *scenario) string { return c.name }
	picked, err := pick(o, scenarios(), name)
	if err != nil {
		return "", false, err
	}
	s := &study{dir: cmp.Or(o.dir, brokersDir), rounds: max(1, cmp.Or(o.pairs, comparisonRounds))}
	for _, b := range studied {
		if os.Getenv(addressVariable(b.key)) != "" {
			s.brokers = append(s.brokers, b)
			continue
		}
		s.absent = append(s.absent, b.name)
		fmt.Fprintf(os.Stderr, "%s is left out: it has no server here; bin/spillway stack setup --with %s installs one\n", b.name, b.key)
	}
	if len(s.brokers) < 2 {
		return "", false, errOneBroker
	}

	var failed error // a failed run does not end the study
	measured, err := withinBudget(ctx, o, picked, name, func(ctx context.Context, c *scenario) ([]*cell, error) {
		part := &study{dir: s.dir, brokers: s.brokers, rounds: s.rounds}
		if err := part.addCells([]*scenario{c}); err != nil {
			return nil, err
		}
		if err := part.measure(ctx, runs.Make); !errors.Is(err, errStopped) {
			failed = errors.Join(failed, err)
		}
		return part.cells, nil
	})
	if err != nil {
		return "", false, errors.Join(failed, err)
	}

	s.cells = slices.Concat(measured...)
	page, err = s.page()
	isPartial := !o.isWhole() || s.rounds < comparisonRounds
	if err != nil || failed != nil || isPartial {
		return page, false, errors.Join(failed, err)
	}
	if err := runs.Save("results/baselines/study-brokers.json", s.figures()); err != nil {
		return page, false, err
	}
	return page, false, evidence.WritePart(brokersFile, "brokers", page)
}

func (s *study) addCells(picked []*scenario) error {
	for _, c := range picked {
		for _, b := range s.brokers {
			p, skipReason, err := c.profileFor(b)
			if err != nil {
				return err
			}
			s.cells = append(s.cells, &cell{scenario: c, broker: b, profile: p, skipReason: skipReason})
		}
	}
	return nil
}

// measure performs the runs that the directory lacks, one per cell (a scenario on a broker) in each
// round. Every second round runs in reverse, so that machine drift affects all cells equally. A
// cell whose run fails is abandoned, and the others continue.
func (s *study) measure(ctx context.Context, run func(context.Context, string, *profile.Profile) (*result.Result, error)) error {
	for round := range s.rounds {
		ordered := slices.Clone(s.cells)
		if round%2 == 1 {
			slices.Reverse(ordered)
		}
		for _, c := range ordered {
			if c.profile == nil || c.runErr != nil {
				continue
			}
			r, err := run(ctx, filepath.Join(s.dir, fmt.Sprint(round+1), c.id()), c.profile)
			if ctx.Err() != nil {
				return errStopped
			}
			c.runErr = err
			if err == nil {
				c.runs = append(c.runs, r)
			}
		}
	}
	var failed []error
	for _, c := range s.cells {
		failed = append(failed, c.runErr)
	}
	return errors.Join(failed...)
}

func (c *cell) id() string { return c.name + "-" + c.broker.key }

// values returns a figure from all runs that have it.
func (c *cell) values(f *figure) (all []float64) {
	for _, r := range c.runs {
		if x, known := f.read(r); known {
			all = append(all, x)
		}
	}
	return all
}

// figures returns each cell's values of its scenario's figure, by the cell's id.
func (s *study) figures() map[string][]float64 {
	all := map[string][]float64{}
	for _, c := range s.cells {
		if c.profile != nil {
			all[c.id()] = c.values(&c.figure)
		}
	}
	return all
}
