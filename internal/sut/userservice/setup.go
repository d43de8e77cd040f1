package userservice

import (
	"context"
	"maps"
	"path/filepath"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/sys/walltime"
)

// setup owns what must exist before the service's processes start: their environment, configuration
// files and companions, and the effects of setup.command and setup.seed.
type setup struct {
	*sut.Env
	db      *serviceDatabase // nil without a database
	proxies *proxies
	sources *sources

	port       string        // the value of {{port}}
	files      process.Files // the rendered service.files
	companions *process.Companions
}

// prepareStart runs the steps between provisioning and the start of the service's processes.
func (su *setup) prepareStart(ctx context.Context, c *process.Config) error {
	defer walltime.Suspend(ctx, walltime.Start)()
	defer walltime.Begin(ctx, walltime.SetUp)()
	if err := (planner{su.Env}).replanFromPolicies(ctx); err != nil {
		return err
	}
	if err := su.configureProcesses(c); err != nil {
		return err
	}
	if err := su.startCompanions(ctx, c); err != nil {
		return err
	}
	if err := su.runSetupCommand(ctx, c); err != nil {
		return err
	}
	if len(su.Profile.Setup.Seed) > 0 {
		if err := su.db.seed(ctx); err != nil {
			return sut.Errorf("%w", err)
		}
	}
	su.Stepf("service: starting %d of %s", c.Count, filepath.Base(c.Command[0]))
	return nil
}

// configureProcesses sets the number and the environment of the service's processes, and writes their
// configuration files.
func (su *setup) configureProcesses(c *process.Config) error {
	p := &su.Profile.Service
	servers, err := su.proxies.serviceAddresses(su.db)
	if err != nil {
		return err
	}
	servers.Port = su.port
	if err := su.sources.startStandIns(servers); err != nil {
		return err
	}
	if c.Env, err = process.Environment(p, servers); err != nil {
		return sut.Errorf("%w", err)
	}
	if su.files, err = process.WriteFiles(p, servers, c.Checkout); err != nil {
		return sut.Errorf("%w", err)
	}
	c.Count = p.Count
	c.Variables = slices.Sorted(maps.Keys(p.Env))
	return su.proxies.openStandardPorts(servers)
}

func (su *setup) startCompanions(ctx context.Context, c *process.Config) (err error) {
	commands := map[string][]string{}
	for _, name := range su.Profile.Service.Companions {
		commands[name] = su.withPort(su.Profile.Service.Also[name])
	}
	if su.companions, err = process.StartCompanions(ctx, c, commands); err != nil {
		return sut.Errorf("service.companions: %w", err)
	}
	return nil
}

// runSetupCommand runs setup.command, if the profile has one, with the service's environment.
func (su *setup) runSetupCommand(ctx context.Context, c *process.Config) error {
	command := su.Profile.Setup.Command
	if len(command) == 0 {
		return nil
	}
	su.Stepf("setup.command: %s", filepath.Base(command[0]))
	if err := (process.Setup{Command: command, Env: c.Env, Variables: c.Variables, Dir: c.Dir, Timeout: process.SetupTimeout, Checkout: c.Checkout}).Run(ctx); err != nil {
		return sut.Errorf("%w", err)
	}
	if pool := su.DB.Pool(); pool != nil {
		pool.Reset() // reconnect to pick up changed database settings
	}
	return nil
}

// withPort fills in {{port}} in a command.
func (su *setup) withPort(command []string) []string {
	command = slices.Clone(command)
	for i := range command {
		command[i] = profile.PortPlaceholder.ReplaceAllLiteralString(command[i], su.port)
	}
	return command
}

// release frees what only one run at a time can have: the configuration files and the standard ports.
func (su *setup) release() {
	su.proxies.closeForwarders()
	if err := su.files.Remove(); err != nil {
		su.Logf("%v", err)
	}
	su.files = nil
}
