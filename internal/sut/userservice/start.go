package userservice

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/sys/walltime"
)

// withPort fills in {{port}} in a command.
func (u *System) withPort(command []string) []string {
	command = slices.Clone(command)
	for i := range command {
		command[i] = profile.PortPlaceholder.ReplaceAllLiteralString(command[i], u.port)
	}
	return command
}

// start starts the service, unless it is already running, and waits until it is ready.
func (u *System) start(ctx context.Context, dir string) (err error) {
	p := &u.Profile.Service
	if err := u.Files.CheckEnv(u.Profile); err != nil {
		return sut.Errorf("%w", err)
	}
	if u.port, err = stack.FreePort(); err == nil && u.Profile.SendsRequests() {
		u.producer, err = u.newProducer()
	}
	if err != nil {
		return err
	}
	c := process.Config{Command: u.withPort(p.Command), Also: map[string][]string{}, Dir: dir, Checkout: u.Checkout.In(p.Dir), Logf: u.Logf}
	for name, command := range p.Also {
		if !slices.Contains(p.Companions, name) {
			c.Also[name] = u.withPort(command)
		}
	}
	alive := &liveness{activity: u.activity, now: time.Now, mustPass: p.Ready != profile.ReadyConsumers}
	if alive.check, err = u.readiness(alive); err != nil {
		return err
	}
	c.Ready = alive.ready
	c.Started = alive.started
	c.Exited = alive.exited
	c.AwaitOpenPolls = u.awaitOpenPolls
	if u.Plan.InUse {
		u.Logf("service: already running, consuming %s", profile.Printable(p.Queue))
	} else if err := u.prepareStart(ctx, &c); err != nil {
		return u.explainRefusal(err)
	}
	u.skipSetUpErrors()
	if u.service, err = u.startInVhost(ctx, c); err != nil {
		return u.explainRefusal(err)
	}
	u.skipSetUpErrors() // the service may have run its own migrations
	if err := u.shortenDelays(ctx); err != nil {
		u.service.Close()
		return err
	}
	return u.checkCommand(ctx, &c)
}

// prepareStart runs the steps between provisioning and the start of the service's processes.
func (u *System) prepareStart(ctx context.Context, c *process.Config) error {
	defer walltime.Suspend(ctx, walltime.Start)()
	defer walltime.Begin(ctx, walltime.SetUp)()
	if err := u.replanFromPolicies(ctx); err != nil {
		return err
	}
	if err := u.configureProcesses(c); err != nil {
		return err
	}
	if err := u.startCompanions(ctx, c); err != nil {
		return err
	}
	if err := u.runSetupCommand(ctx, c); err != nil {
		return err
	}
	if len(u.Profile.Setup.Seed) > 0 {
		if err := u.db.seed(ctx); err != nil {
			return sut.Errorf("%w", err)
		}
	}
	u.Logf("service: starting %d of %s", c.Count, filepath.Base(c.Command[0]))
	return nil
}

func (u *System) startCompanions(ctx context.Context, c *process.Config) (err error) {
	commands := map[string][]string{}
	for _, name := range u.Profile.Service.Companions {
		commands[name] = u.withPort(u.Profile.Service.Also[name])
	}
	if u.companions, err = process.StartCompanions(ctx, c, commands); err != nil {
		return sut.Errorf("service.companions: %w", err)
	}
	return nil
}

// runSetupCommand runs setup.command, if the profile has one, with the service's environment.
func (u *System) runSetupCommand(ctx context.Context, c *process.Config) error {
	command := u.Profile.Setup.Command
	if len(command) == 0 {
		return nil
	}
	u.Logf("setup.command: %s", filepath.Base(command[0]))
	if err := (process.Setup{Command: command, Env: c.Env, Variables: c.Variables, Dir: c.Dir, Timeout: process.SetupTimeout, Checkout: c.Checkout}).Run(ctx); err != nil {
		return sut.Errorf("%w", err)
	}
	if pool := u.DB.Pool(); pool != nil {
		pool.Reset() // reconnect to pick up changed database settings
	}
	return nil
}

// configureProcesses sets the number and the environment of the service's processes, and writes their
// configuration files.
func (u *System) configureProcesses(c *process.Config) error {
	p := &u.Profile.Service
	servers, err := u.serviceAddresses()
	if err != nil {
		return err
	}
	servers.Port = u.port
	if err := u.startStandIns(servers); err != nil {
		return err
	}
	if c.Env, err = process.Environment(p, servers); err != nil {
		return sut.Errorf("%w", err)
	}
	if u.files, err = process.WriteFiles(p, servers, c.Checkout); err != nil {
		return sut.Errorf("%w", err)
	}
	c.Count, c.Variables, u.ports = p.Count, slices.Sorted(maps.Keys(p.Env)), servers.Ports()
	u.brokerPort, _ = strconv.Atoi(servers.Broker.Port())
	return u.openStandardPorts(servers)
}

// release frees what only one run at a time can have: the configuration files and the standard ports.
func (u *System) release() {
	u.closeForwarders()
	if err := u.files.Remove(); err != nil {
		u.Logf("%v", err)
	}
	u.files = nil
}

var (
	errNoConsumer = errors.New("no consumer on queue")
	errNotHealthy = errors.New("health check failed")
)

// readiness returns the check of service.ready.
func (u *System) readiness(alive *liveness) (func(ctx context.Context) error, error) {
	p := &u.Profile.Service
	if p.Ready == profile.ReadyConsumers && u.Profile.Broker == profile.BrokerSQS {
		warn := sync.OnceFunc(func() {
			u.Logf("service: SQS does not report consumers, so the load starts immediately; set service.ready to an HTTP URL to wait for the service")
		})
		return func(context.Context) error {
			if polled, ok := u.counter.(admin.Polled); ok {
				return alive.hasAsked(polled.Polls().Last)
			}
			warn()
			return nil
		}, nil
	}
	if p.Ready == profile.ReadyConsumers && u.Profile.EndsAtQueue() {
		return func(context.Context) error { return nil }, nil
	}
	if p.Ready == profile.ReadyConsumers {
		return func(ctx context.Context) error {
			depth, err := u.Namespace.Depth(ctx, p.Queue)
			if err == nil && depth.Consumers == 0 {
				err = fmt.Errorf("%w %s", errNoConsumer, p.Queue)
			}
			return err
		}, nil
	}
	address, err := url.Parse(p.Ready)
	if err == nil {
		err = sut.CheckHosts([]string{address.Hostname()}, u.AllowHosts)
	}
	if err != nil {
		return nil, sut.Errorf("service.ready: %w", err)
	}
	return func(ctx context.Context) error { return healthy(ctx, p.Ready) }, nil
}

// healthClient does not follow redirects: a login page says nothing about the service, and a
// redirect may lead to a host that is not allowed.
var healthClient = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

func healthy(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := healthClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // only the status matters
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%w: %s returned %s", errNotHealthy, address, resp.Status)
	}
	return nil
}
