package stack

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Stop stops a container gracefully.
func (c *Compose) Stop(ctx context.Context, service string) error {
	c.expectExit(service, true)
	return c.runComposeOn(ctx, service, "stop", "--timeout", strconv.Itoa(composeStopSeconds))
}

// Start restarts a stopped container.
func (c *Compose) Start(ctx context.Context, service string) error {
	err := c.runComposeOn(ctx, service, "up", "--detach", "--wait", "--no-recreate")
	if err == nil {
		c.expectExit(service, false) // not earlier: the event of the requested stop may still be in flight
	}
	return err
}

// Signal sends a signal to a container. SIGSTOP and SIGCONT become the engine's pause and unpause,
// which reach every process.
func (c *Compose) Signal(ctx context.Context, service string, signal syscall.Signal) error {
	switch signal {
	case syscall.SIGSTOP:
		return c.runComposeOn(ctx, service, "pause")
	case syscall.SIGCONT:
		return c.runComposeOn(ctx, service, "unpause")
	}
	if endsServer(signal) {
		c.expectExit(service, true)
	}
	return c.runComposeOn(ctx, service, "kill", "--signal", strconv.Itoa(int(signal)))
}

// Eval evaluates Erlang expressions in RabbitMQ's container. It implements Control.
func (c *Compose) Eval(ctx context.Context, service, expressions string) error {
	if service != RabbitMQ {
		return fmt.Errorf("evaluate at %s: %w", service, errors.ErrUnsupported)
	}
	return c.execute(ctx, service, rabbitTool, "eval", expressions)
}

// Hold applies a disruption until it is released. It implements Control. If spillway is killed
// first, the containers stay disrupted until the next start removes them.
func (c *Compose) Hold(ctx context.Context, service string, d Disruption) (Release, error) {
	return hold(ctx, c, service, d)
}

// Addresses implements Control.
func (c *Compose) Addresses() Addresses { return c.addresses }

// Versions implements Control.
func (c *Compose) Versions() map[string]string { return c.versions }

// LogEnds returns the current end position of each service's log. It implements Control.
func (c *Compose) LogEnds(ctx context.Context) map[string]string {
	return logEnds(ctx, c.services, c)
}

// CopyLogs implements Control.
func (c *Compose) CopyLogs(dir string, after map[string]string) error {
	return copyLogs(dir, c.services, c, after)
}

func logsArguments(service string) []string {
	return []string{"logs", "--no-color", "--no-log-prefix", service}
}

// Log returns a container's log from a position that LogEnd returned. It implements logSource.
func (c *Compose) Log(ctx context.Context, service, after string) (io.ReadCloser, error) {
	if err := c.checkService(service); err != nil {
		return nil, err
	}
	args := logsArguments(service)
	if after != "" {
		args = slices.Insert(args, 1, "--since="+after)
	}
	text, err := c.runCompose(ctx, args...)
	return io.NopCloser(bytes.NewReader(text)), err
}

// LogEnd returns the current time, which marks the end of a log because the engine timestamps each
// line. It implements logSource.
func (*Compose) LogEnd(context.Context, string) (string, error) {
	return time.Now().UTC().Format(time.RFC3339Nano), nil
}

// Suite returns "": spillway does not choose the Debian release of the images.
func (c *Compose) Suite() string { return "" }

// Status returns the state of each service, in the order of AllServices. A paused container counts
// as running, as a child process does after SIGSTOP. If the engine does not respond within
// engineTimeout, none counts as running, and the error says why.
func (c *Compose) Status(ctx context.Context) ([]Status, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, engineTimeout, errEngineTimeout)
	defer cancel()
	text, err := c.runCompose(ctx, "ps", "--services", "--status", "running", "--status", "paused")
	running := strings.Fields(string(text))
	var statuses []Status
	for _, name := range AllServices() {
		if c.checkService(name) != nil {
			continue
		}
		s := Status{Service: name, Running: slices.Contains(running, name), Version: c.versions[name]}
		if err == nil && !s.Running && !c.exitExpected(name) {
			s.Died = errContainerExited.Error()
		}
		statuses = append(statuses, s)
	}
	return statuses, err
}

// containerEvent is one line of `docker compose events --json`.
type containerEvent struct {
	Action     string            `json:"action"`
	Service    string            `json:"service"`
	Attributes map[string]string `json:"attributes"`
}

var errContainerExited = errors.New("its container exited")

// Exits implements Control. It relies on the engine's events, and reports nothing without them.
func (c *Compose) Exits(ctx context.Context) <-chan Exit {
	events := make(chan Exit, exitBuffer)
	stream, err := c.engine.follow(ctx, c.arguments(append([]string{"events", "--json"}, c.services...)...)...)
	if err != nil {
		close(events)
		return events
	}
	go func() {
		defer close(events)
		defer stream.Close()
		c.relayEvents(ctx, stream, events)
	}()
	return events
}

// relayEvents forwards unexpected container exits until the stream ends or cannot be decoded.
func (c *Compose) relayEvents(ctx context.Context, stream io.Reader, events chan<- Exit) {
	lines := json.NewDecoder(stream)
	for {
		var event containerEvent
		if lines.Decode(&event) != nil {
			return
		}
		if event.Action == "die" && !c.exitExpected(event.Service) {
			sendExit(ctx, events, Exit{event.Service, fmt.Errorf("%w: exit status %s", errContainerExited, event.Attributes["exitCode"])})
		}
	}
}

// expectExit records whether an exit of the service's container is expected.
func (c *Compose) expectExit(service string, expected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopping[service] = expected
}

func (c *Compose) exitExpected(service string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing || c.stopping[service]
}

// exitLogs returns the log tail of each container that exited during a failed start; compose itself
// only reports that it exited. The result is empty if none did, or if the engine fails.
func (c *Compose) exitLogs(ctx context.Context) string {
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), engineTimeout, errEngineTimeout)
	defer cancel()
	var logs strings.Builder
	exited, err := c.runCompose(ctx, "ps", "--all", "--services", "--status", "exited")
	if err != nil {
		return ""
	}
	for _, service := range c.services {
		if !slices.Contains(strings.Fields(string(exited)), service) {
			continue
		}
		if log, err := c.runCompose(ctx, logsArguments(service)...); err == nil {
			fmt.Fprintf(&logs, "\n%s has exited; the end of its log:\n%s", service, lastLines(log, logTailLines))
		}
	}
	return logs.String()
}
