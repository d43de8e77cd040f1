package process

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/sys/child"
)

// container is what a command `docker run` or `podman run` has started. It need not be a descendant of
// that command, so signals go through the engine.
type container struct {
	client []string // the path of the engine's client, and its global options
	env    []string // of that client
	filter string   // selects the container by its label
	remove func()   // runs removeScript; that also happens if this process dies

	mu     sync.Mutex // guards all below, and is held during a request to the engine
	id     string     // "" until the engine has listed it
	pauses int
}

// removeScript removes the containers that match the filter $1, with the client that the other arguments
// name. A paused container dies only once it is unpaused.
const removeScript = `filter=$1; shift; for id in $("$@" ps --all --quiet --filter "$filter"); do "$@" kill "$id"; "$@" unpause "$id"; "$@" rm --force --volumes "$id"; done`

// engineVariables tell a client where its engine and its images are, and how to talk to it.
var engineVariables = strings.Fields(`DOCKER_HOST DOCKER_CONTEXT DOCKER_CONFIG DOCKER_CERT_PATH DOCKER_TLS DOCKER_TLS_VERIFY
	DOCKER_API_VERSION DOCKER_DEFAULT_PLATFORM CONTAINER_HOST CONTAINER_CONNECTION CONTAINER_SSHKEY CONTAINERS_CONF
	CONTAINERS_REGISTRIES_CONF CONTAINERS_STORAGE_CONF STORAGE_DRIVER STORAGE_OPTS XDG_CONFIG_HOME XDG_DATA_HOME XDG_RUNTIME_DIR`)

// IsEngine reports whether a program runs containers.
func IsEngine(program string) bool {
	return filepath.Base(program) == "docker" || filepath.Base(program) == "podman"
}

// withEngine returns p with engineVariables, if it is the client of an engine.
func withEngine(p child.Program) child.Program {
	for _, name := range engineVariables {
		if value, set := os.LookupEnv(name); set && IsEngine(p.Args[0]) {
			p.Env = append([]string{name + "=" + value}, p.Env...)
		}
	}
	return p
}

// inContainer prepares p if it is a `docker run` or `podman run`, and otherwise returns nil and p. It adds a label by
// which to find the container, the named variables and, unless p names a network, the host's network, in which the
// run's addresses are valid. The values of the variables stay out of the arguments.
func inContainer(p child.Program, variables []string) (*container, child.Program, error) {
	line, ok := parseRun(p.Args)
	if !ok {
		return nil, p, nil
	}
	label := "spillway=" + rand.Text()
	added := []string{"--label", label}
	if !line.namesNetwork() {
		added = append(added, "--network", "host")
	}
	for _, name := range variables {
		added = append(added, "--env", name)
	}
	c := &container{client: append([]string{cmp.Or(p.Path, p.Args[0])}, line.global...), env: p.Env, filter: "label=" + label}
	remove, err := child.Cleanup{Script: removeScript, Args: append([]string{c.filter}, c.client...), Env: p.Env}.Defer()
	c.remove = remove
	p.Args = slices.Insert(slices.Clone(p.Args), line.start, added...)
	return c, p, err
}

const engineTimeout = 30 * time.Second

func (c *container) runClient(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), engineTimeout)
	defer cancel()
	var output strings.Builder
	stderr := &child.Tail{}
	cmd := exec.CommandContext(ctx, c.client[0], slices.Concat(c.client[1:], args)...)
	cmd.Env = c.env
	cmd.Stdout = &output
	cmd.Stderr = stderr
	cmd.WaitDelay = time.Second
	if err := child.Run(cmd); err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", filepath.Base(c.client[0]), args[0], err, stderr.String())
	}
	return strings.TrimSpace(output.String()), nil
}

// do applies a command of the engine to the container. The error is os.ErrProcessDone if none has started.
// The caller holds mu.
func (c *container) do(args ...string) (err error) {
	if c.id == "" {
		if c.id, err = c.runClient("ps", "--quiet", "--filter", c.filter); err != nil {
			return err
		}
	}
	if c.id == "" {
		return os.ErrProcessDone
	}
	_, err = c.runClient(append(args, c.id)...)
	return err
}

// signal sends a signal to the container's first process, and lets it run if it is paused.
func (c *container) signal(name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.do("kill", "--signal", name)
	if c.pauses > 0 {
		_ = c.do("unpause") // the signal may have ended it
	}
	return err
}

// pause is child.Tree.Freeze for a container.
func (c *container) pause() (resume func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pauses == 0 {
		if err := c.do("pause"); err != nil {
			return nil, err
		}
	}
	c.pauses++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.pauses--
		if c.pauses == 0 {
			_ = c.do("unpause") // it may have ended
		}
	}, nil
}
