package cli

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/experiment/instances"
	"spillway/internal/profile"
)

// tokenVariable has the secret by which the instances of a run know each other. There is no flag for it: everybody on a machine can read the flags of
// its processes.
const tokenVariable = "SPILLWAY_TOKEN"

// joinPort is where a lead listens when nothing else is asked for.
const joinPort = "7070"

// joinTimeout is for machines that are started at the same time, and may have to load the image first.
const joinTimeout = 5 * time.Minute

// instanceFlags say which instances share a run.
type instanceFlags struct {
	load, work int
	listen     string
	patience   time.Duration
}

func (f *instanceFlags) register(flags *pflag.FlagSet) {
	flags.IntVar(&f.load, "load-instances", 0, "number of other instances that publish, see \"spillway join\"; 0: this one does")
	flags.IntVar(&f.work, "work-instances", 0, "number of other instances that run the workers; 0: this one does")
	flags.StringVar(&f.listen, "listen", "127.0.0.1:"+joinPort, "where this one waits for them; all know the secret in $"+tokenVariable)
	durationVar(flags, &f.patience, "join-timeout", joinTimeout, "how long it waits until all are there")
}

func (f *instanceFlags) any() bool { return f.load > 0 || f.work > 0 }

func (f *instanceFlags) check(getenv func(string) string) error {
	switch {
	case f.load < 0 || f.work < 0:
		return usageError(fmt.Errorf("%w: --load-instances %d and --work-instances %d: want 0 or more", errFlag, f.load, f.work))
	case !f.any():
		return nil
	case f.patience <= 0:
		return usageError(fmt.Errorf("%w: --join-timeout %v: want more than 0", errFlag, f.patience))
	}
	if _, port, err := net.SplitHostPort(f.listen); err != nil || port == "" {
		return usageError(fmt.Errorf("%w: --listen %q: want host:port, or :%s for every address of this machine", errFlag, f.listen, joinPort))
	}
	return checkToken(getenv)
}

func checkToken(getenv func(string) string) error {
	if err := instances.CheckToken(getenv(tokenVariable)); err != nil {
		return usageError(fmt.Errorf("$%s, which all instances of a run have to know: %w", tokenVariable, err))
	}
	return nil
}

// config returns what the run has to know of them.
func (f *instanceFlags) config(getenv func(string) string) instances.Config {
	if !f.any() {
		return instances.Config{}
	}
	return instances.Config{Load: f.load, Work: f.work, Listen: f.listen, Patience: f.patience, Token: getenv(tokenVariable), Build: build()}
}

// build says what must be the same in all instances: instants of arrivals differ between processors of different kinds.
func build() string { return version + " " + revision() + " for " + runtime.GOARCH }

// sets returns the settings that deal a profile's publishers and workers out.
func (f *instanceFlags) sets(p *profile.Profile) (sets []profile.Set) {
	add := func(path string, n int, flag string) {
		value := strconv.Itoa(n)
		sets = append(sets, profile.Set{Path: path, Value: value, Words: "--" + flag + " " + value})
	}
	if f.load > p.Load.Publishers {
		add("load.publishers", f.load, "load-instances")
	}
	if f.work > 0 {
		add("workers.processes", f.work, "work-instances")
	}
	return sets
}

// shareRuns has all runs of a runner use the same instances, and releases them when the runner is closed.
func (b *runner) shareRuns(c instances.Config) {
	c.Series = &instances.Series{}
	b.instances = c
	b.release = append(b.release, func() error {
		c.Series.Close()
		return nil
	})
}

// forInstances returns a profile as it is run by several instances, and refuses one that cannot be.
func (a *app) forInstances(source profile.Source, o overrides, p *profile.Profile, f *runFlags) (*profile.Profile, error) {
	if !f.instances.any() {
		return p, nil
	}
	return a.shareProfile(source, o, p, &f.instances)
}

// profileForSeries is profileToRun for a command whose runs may use instances. o.servers must be set.
func (a *app) profileForSeries(source profile.Source, o overrides, f *instanceFlags) (*profile.Profile, error) {
	p, err := a.profileToRun(source, o)
	if err != nil || !f.any() {
		return p, err
	}
	return a.shareProfile(source, o, p, f)
}

func (a *app) shareProfile(source profile.Source, o overrides, p *profile.Profile, f *instanceFlags) (*profile.Profile, error) {
	o.flags = slices.Concat(o.flags, f.sets(p))
	p, err := a.profileToRun(source, o, instances.Check(f.load, f.work))
	if err != nil {
		return nil, usageError(fmt.Errorf("the profile does not fit a run of several instances: %w", err))
	}
	servers, err := a.forBroker(*o.servers, p.Broker)
	if err == nil && (len(servers.uris) == 0 || p.NeedsDatabase() && servers.postgres == "") {
		err = usageError(errServersOfOne)
	}
	return p, err
}

var errServersOfOne = errors.New("other instances need the addresses of broker and database, and so does this one: give --uri and --postgres; " +
	"servers that spillway starts for a run are for one instance")
