package stack

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"spillway/internal/stack/debian"
)

//go:embed compose
var composeFiles embed.FS

const (
	// engineTimeout bounds a query to the Docker engine, which takes seconds on a busy machine.
	engineTimeout = 30 * time.Second
	// composeStopSeconds is a container's grace period before the engine kills it, like stopGrace.
	composeStopSeconds = 20
	// composeDownTimeout bounds `compose down`: containers stop concurrently, and the engine needs
	// a few seconds more.
	composeDownTimeout = time.Minute
	// composePortCount is how many ports the compose file publishes.
	composePortCount = 8
)

// Compose is a stack of containers under docker compose. It implements Control. Unlike child
// processes, containers outlive a killed spillway; the next StartCompose or TakeDownLeftovers
// removes projects whose lock is free.
type Compose struct {
	project   string
	dir       string // holds the compose file, its mounts and the environment file with ports and password
	lock      *os.File
	services  []string
	synced    []string // services that fsync a message before they confirm it
	addresses Addresses
	versions  map[string]string // fixed after StartCompose
	engine    engine

	mu       sync.Mutex      // guards the fields below
	stopping map[string]bool // services that were asked to stop
	closing  bool            // set by Close; from then on, all exits are expected
}

// StartCompose brings the services up and returns when their health checks pass.
func StartCompose(ctx context.Context, o Options) (*Compose, error) {
	cache, err := CacheDir()
	if err != nil {
		return nil, err
	}
	c, err := newCompose(ctx, cache, o)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, composeStartTimeout)
	defer cancel()
	if err := c.up(ctx); err != nil {
		return nil, errors.Join(err, c.Close(context.WithoutCancel(ctx)))
	}
	return c, nil
}

const (
	// projectPrefix starts the name of every project, and of its directory and lock.
	projectPrefix      = "spillway-"
	projectLockPattern = projectPrefix + "*.lock"
)

// composeStartTimeout allows for pulling the images, about 600 MB, over a slow link.
const composeStartTimeout = 10 * time.Minute

// newCompose removes abandoned projects and writes the directory of a new one.
func newCompose(ctx context.Context, cache string, o Options) (*Compose, error) {
	if err := makeDir(cache, callerAccount()); err != nil {
		return nil, err
	}
	cleanupLock, err := waitLock(ctx, filepath.Join(cache, "compose.lock"), func() {}) // serialises cleanups; held only during one, so the wait is not reported
	if err != nil {
		return nil, err
	}
	defer cleanupLock.Close()
	if _, err := cleanComposeLeftovers(ctx, cache); err != nil {
		return nil, err
	}
	project := projectPrefix + randomHex(4)
	c := &Compose{
		project: project, dir: filepath.Join(cache, project), services: o.services(), synced: o.fsyncServices(), versions: map[string]string{},
		stopping: map[string]bool{}, engine: docker{},
	}
	if c.lock, err = tryLock(c.dir + ".lock"); err != nil {
		return nil, err
	}
	if err := c.writeFiles(); err != nil {
		return nil, errors.Join(err, c.removeFiles())
	}
	return c, nil
}

// writeFiles fills the project's directory.
func (c *Compose) writeFiles() error {
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return fmt.Errorf("create the compose directory: %w", err)
	}
	reserved, err := reservePorts(composePortCount)
	if err != nil {
		return err
	}
	reserved.release() // a reservation could block the engine's bind
	if err := copyEmbedded(c.dir, len(c.synced) > 0); err != nil {
		return err
	}
	return c.writeEnvironment(reserved.ports, newPassword())
}

// removeFiles removes the project's directory and lock. No container may be left.
func (c *Compose) removeFiles() error {
	return errors.Join(os.RemoveAll(c.dir), os.Remove(c.lock.Name()), c.lock.Close())
}

func copyEmbedded(dir string, fsync bool) error {
	entries, err := fs.ReadDir(composeFiles, "compose")
	if err != nil {
		return fmt.Errorf("read the embedded compose files: %w", err)
	}
	for _, e := range entries {
		text, err := embeddedConfig(e.Name(), fsync)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, e.Name()), []byte(text), 0o644); err != nil {
			return fmt.Errorf("write the compose files: %w", err)
		}
	}
	return nil
}

// writeEnvironment passes ports and password to compose in a file, because every user can read
// command-line arguments. It also records the services' addresses.
func (c *Compose) writeEnvironment(ports []int, password string) error {
	names := [composePortCount]string{"SPILLWAY_AMQP_PORT", "SPILLWAY_MANAGEMENT_PORT", "SPILLWAY_POSTGRES_PORT", "SPILLWAY_PROMETHEUS_PORT",
		"SPILLWAY_RABBITMQ_METRICS_PORT", "SPILLWAY_JETSTREAM_PORT", "SPILLWAY_KAFKA_PORT", "SPILLWAY_SQS_PORT"}
	var text strings.Builder
	for i, name := range names {
		fmt.Fprintf(&text, "%s=%d\n", name, ports[i])
	}
	fmt.Fprintf(&text, "SPILLWAY_PASSWORD=%s\n", password)
	portsOf := map[string][]int{RabbitMQ: ports[:2], PostgreSQL: ports[2:3], Prometheus: ports[3:4], JetStream: ports[5:6], Kafka: ports[6:7], SQS: ports[7:]}
	for _, service := range c.services {
		c.addresses.add(service, password, portsOf[service]...)
	}
	c.addresses.Synced = c.synced
	return os.WriteFile(c.environmentFile(), []byte(text.String()), 0o600)
}

func (c *Compose) environmentFile() string { return filepath.Join(c.dir, "environment") }

func (c *Compose) up(ctx context.Context) error {
	if _, err := c.runCompose(ctx, append([]string{"up", "--detach", "--wait"}, c.services...)...); err != nil {
		return fmt.Errorf("%w%s", err, c.exitLogs(ctx))
	}
	for _, service := range c.services {
		version, err := c.awaitVersion(ctx, service)
		if err != nil {
			return fmt.Errorf("%s: %w: %w", service, ErrNotReady, err)
		}
		c.versions[service] = version
	}
	return nil
}

// awaitVersion returns the version of a service that the engine reports as healthy. It retries,
// because the first probes may time out on a busy machine.
func (c *Compose) awaitVersion(ctx context.Context, service string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeoutDefault)
	defer cancel()
	tick := time.Tick(readyPoll)
	for {
		version, err := probe(ctx, service, c.addresses)
		if err == nil {
			return version, nil
		}
		select {
		case <-ctx.Done():
			return "", err
		case <-tick:
		}
	}
}

// Close removes the containers, their data and the project's directory.
func (c *Compose) Close(ctx context.Context) error {
	c.mu.Lock()
	c.closing = true
	c.mu.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, composeDownTimeout, errEngineTimeout)
	defer cancel()
	if _, err := c.runCompose(ctx, "down", "--volumes", "--timeout", strconv.Itoa(composeStopSeconds)); err != nil {
		return errors.Join(err, c.lock.Close()) // unlocked, so that the next start tries again
	}
	return c.removeFiles()
}

// TakeDownLeftovers removes the containers of every project whose spillway has died, and returns
// the number of projects. If there are none, it does not contact the engine.
func TakeDownLeftovers(ctx context.Context) (int, error) {
	cache, err := CacheDir()
	if err != nil {
		return 0, err
	}
	if len(debian.Glob(cache, projectLockPattern)) == 0 {
		return 0, nil
	}
	cleanupLock, err := waitLock(ctx, filepath.Join(cache, "compose.lock"), func() {}) // as in newCompose
	if err != nil {
		return 0, err
	}
	defer cleanupLock.Close()
	return cleanComposeLeftovers(ctx, cache)
}

// cleanComposeLeftovers removes the projects whose spillway has died, and returns their number.
func cleanComposeLeftovers(ctx context.Context, cache string) (cleaned int, err error) {
	err = eachAbandoned(cache, projectLockPattern, func(lock *os.File) error {
		dir := strings.TrimSuffix(lock.Name(), ".lock")
		c := &Compose{project: filepath.Base(dir), dir: dir, lock: lock, engine: docker{}}
		if err := c.takeDownAbandoned(ctx); err != nil {
			return fmt.Errorf("remove the containers of an abandoned stack: %w", err)
		}
		cleaned++
		return nil
	})
	return cleaned, err
}

// takeDownAbandoned closes an abandoned project. The environment file is written last: without it
// no container was started, and compose would fail.
func (c *Compose) takeDownAbandoned(ctx context.Context) error {
	if _, err := os.Stat(c.environmentFile()); errors.Is(err, os.ErrNotExist) {
		return c.removeFiles()
	}
	return c.Close(ctx)
}
