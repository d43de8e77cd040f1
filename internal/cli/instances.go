package cli

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run/instances"
	"spillway/internal/sys/buildinfo"
)

// tokenVariable holds the shared secret that authenticates the instances of a run. It has no flag,
// because other users of a machine can read a process's arguments.
const tokenVariable = "SPILLWAY_TOKEN"

// joinPort is the default port of the lead: the instance that directs a run, and that the others
// join.
const joinPort = "7070"

// joinTimeout is the default of --join-timeout. It allows for machines that start concurrently and
// must first pull the container image.
const joinTimeout = 5 * time.Minute

// instanceFlags configure a run that several instances (spillway processes, usually on different
// machines) share. load and work count the other instances that publish and that run workers.
type instanceFlags struct {
	load, work int
	listen     string
	timeout    time.Duration
}

func (f *instanceFlags) addFlags(flags *pflag.FlagSet) {
	flags.IntVar(&f.load, "load-instances", 0, "number of other instances that publish (see \"spillway join\"); 0 publishes from this one")
	flags.IntVar(&f.work, "work-instances", 0, "number of other instances that run workers; 0 runs them in this one")
	flags.StringVar(&f.listen, "listen", "127.0.0.1:"+joinPort, "`address` on which to wait for other instances, which authenticate with $"+tokenVariable)
	durationVar(flags, &f.timeout, "join-timeout", joinTimeout, "how long to wait for all instances to join")
}

func (f *instanceFlags) enabled() bool { return f.load > 0 || f.work > 0 }

func (f *instanceFlags) check(getenv func(string) string) error {
	switch {
	case f.load < 0 || f.work < 0:
		return exit.InvalidUsagef("--load-instances %d and --work-instances %d: want 0 or more", f.load, f.work)
	case !f.enabled():
		return nil
	case f.timeout <= 0:
		return exit.InvalidUsagef("--join-timeout %v: want more than 0", f.timeout)
	}
	if _, port, err := net.SplitHostPort(f.listen); err != nil || port == "" {
		return exit.InvalidUsagef("--listen %q: want host:port, or :%s for all interfaces", f.listen, joinPort)
	}
	return checkToken(getenv)
}

func checkToken(getenv func(string) string) error {
	if err := instances.CheckToken(getenv(tokenVariable)); err != nil {
		return exit.Usage(fmt.Errorf("$%s, the shared secret of all instances: %w", tokenVariable, err))
	}
	return nil
}

// runConfig returns the instance configuration of a run.
func (f *instanceFlags) runConfig(getenv func(string) string) instances.Config {
	if !f.enabled() {
		return instances.Config{}
	}
	return instances.Config{Load: f.load, Work: f.work, Listen: f.listen, Timeout: f.timeout, Token: getenv(tokenVariable), Build: buildID()}
}

// buildID must match across instances. It includes the architecture, because computed arrival times
// differ between CPU architectures.
func buildID() string {
	return buildinfo.Version() + " " + buildinfo.Revision() + " for " + runtime.GOARCH
}

// distributionSets returns the settings that distribute a profile's publishers and workers over the instances.
func (f *instanceFlags) distributionSets(p *profile.Profile) (sets []profile.Set) {
	add := func(path string, n int, flag string) {
		value := strconv.Itoa(n)
		sets = append(sets, profile.Set{Path: path, Value: value, Origin: "--" + flag + " " + value})
	}
	if f.load > p.Load.Publishers {
		add("load.publishers", f.load, "load-instances")
	}
	if f.work > 0 {
		add("workers.processes", f.work, "work-instances")
	}
	return sets
}

// profileForSeries loads a profile for a command whose runs may use other instances.
func (a *app) profileForSeries(source profile.Source, o loader.Overrides, servers *serverFlags, f *instanceFlags) (*profile.Profile, error) {
	p, err := a.profileLoader().ToRun(source, o)
	if err != nil {
		return nil, err
	}
	return a.adaptToInstances(source, o, p, servers, f)
}

// adaptToInstances adapts a profile to a run on several instances, or rejects it if that is unsupported.
// Without other instances, it returns p.
func (a *app) adaptToInstances(
	source profile.Source, o loader.Overrides, p *profile.Profile, servers *serverFlags, f *instanceFlags,
) (*profile.Profile, error) {
	if !f.enabled() {
		return p, nil
	}
	p, err := a.profileLoader().ToRun(source, o.WithFlags(f.distributionSets(p)...), instances.Check(f.load, f.work))
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("the profile cannot run on several instances: %w", err))
	}
	addresses, err := addressesForBroker(*servers, p.Broker, a.getenv)
	if err != nil {
		return p, err
	}

	lacksDatabase := p.NeedsDatabase() && addresses.postgres == ""
	if len(addresses.uris) == 0 || lacksDatabase {
		return p, exit.Usage(errLocalServers)
	}
	return p, nil
}

var errLocalServers = errors.New("a run on several instances needs --uri and --postgres; " +
	"servers that spillway starts for a run are reachable from one instance only")
