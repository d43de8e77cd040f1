package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// engine runs the docker command with the given arguments. It is an interface so that tests can
// fake it.
type engine interface {
	// run returns the command's output. An error includes its last lines.
	run(ctx context.Context, args ...string) ([]byte, error)
	// follow streams the standard output of a command that ends with ctx. Closing the stream stops
	// the command and waits for it.
	follow(ctx context.Context, args ...string) (io.ReadCloser, error)
}

// docker is the real engine. Its zero value is ready to use.
type docker struct{}

// dockerGrace is how long a docker command may take to exit after its context is cancelled.
const dockerGrace = 5 * time.Second

// command returns a docker command that runs in its own session, so that Ctrl-C reaches only
// spillway, which then stops the containers gracefully. Cancellation signals the process group,
// since compose is a child of docker.
func (docker) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = dockerGrace
	return cmd
}

// run returns standard output and standard error together, because containers log to standard error
// and compose passes that through to its own.
func (d docker) run(ctx context.Context, args ...string) ([]byte, error) {
	output, err := d.command(ctx, args...).CombinedOutput()
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, fmt.Errorf("docker: %w", context.Cause(ctx))
	case err != nil:
		return nil, fmt.Errorf("docker: %w\n%s", err, lastLines(output, logTailLines))
	default:
		return output, nil
	}
}

func (d docker) follow(ctx context.Context, args ...string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd := d.command(ctx, args...)
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("docker: %w", err)
	}
	return &commandOutput{output, func() { cancel(); _ = cmd.Wait() }}, nil // the error is our own cancellation
}

// commandOutput is the output of a running command.
type commandOutput struct {
	io.Reader
	end func()
}

func (f *commandOutput) Close() error {
	f.end()
	return nil
}

// arguments returns the command line for `docker`. It enables the compose profiles of all optional
// services, because `down` would otherwise skip their containers. That starts no extra service,
// since `up` is given its services by name.
func (c *Compose) arguments(subcommand ...string) []string {
	args := []string{"compose", "--project-name", c.project, "--env-file", c.environmentFile(), "--file", filepath.Join(c.dir, "compose.yml")}
	for _, profile := range optionalServices() {
		args = append(args, "--profile", profile)
	}
	return append(args, subcommand...)
}

func (c *Compose) runCompose(ctx context.Context, subcommand ...string) ([]byte, error) {
	return c.engine.run(ctx, c.arguments(subcommand...)...)
}

func (c *Compose) runComposeOn(ctx context.Context, service string, subcommand ...string) error {
	if err := c.checkService(service); err != nil {
		return err
	}
	_, err := c.runCompose(ctx, append(subcommand, service)...)
	return err
}

// execute runs a program inside a service's container.
func (c *Compose) execute(ctx context.Context, service string, argv ...string) error {
	if err := c.checkService(service); err != nil {
		return err
	}
	_, err := c.runCompose(ctx, append([]string{"exec", "--no-TTY", service}, argv...)...)
	return err
}

func (c *Compose) checkService(service string) error {
	if slices.Contains(c.services, service) {
		return nil
	}
	return fmt.Errorf("%w: %q (this stack has %s)", ErrUnknownService, service, strings.Join(c.services, ", "))
}

// checkEngine returns an error unless a Docker engine with compose is usable.
func checkEngine(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, engineTimeout, errEngineTimeout)
	defer cancel()
	if _, err := exec.LookPath("docker"); err != nil {
		return errNoDocker
	}
	for _, args := range [][]string{{"info"}, {"compose", "version"}} {
		cmd := docker{}.command(ctx, args...)
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("docker %s: %w", strings.Join(args, " "), errors.Join(context.Cause(ctx), err))
		}
	}
	return nil
}

var (
	errNoDocker      = errors.New("docker is not on PATH")
	errEngineTimeout = errors.New("the engine does not respond")
)
